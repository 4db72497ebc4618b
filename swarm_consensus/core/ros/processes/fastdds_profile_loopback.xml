<?xml version="1.0" encoding="UTF-8"?>
<profiles xmlns="http://www.eprosima.com/XMLSchemas/fastRTPS_Profiles">
  <transport_descriptors>
    <transport_descriptor>
      <transport_id>swarm_udp</transport_id>
      <type>UDPv4</type>
      <interfaceWhiteList><address>127.0.0.1</address></interfaceWhiteList>
      <receiveBufferSize>4194304</receiveBufferSize>
      <maxInitialPeersRange>63</maxInitialPeersRange>
    </transport_descriptor>
    <transport_descriptor>
      <transport_id>swarm_shm</transport_id>
      <type>SHM</type>
    </transport_descriptor>
  </transport_descriptors>
  <participant profile_name="swarm" is_default_profile="true">
    <rtps>
      <userTransports>
        <transport_id>swarm_udp</transport_id>
        <transport_id>swarm_shm</transport_id>
      </userTransports>
      <useBuiltinTransports>false</useBuiltinTransports>
      <builtin>
        <metatrafficUnicastLocatorList><locator/></metatrafficUnicastLocatorList>
        <initialPeersList>
          <locator><udpv4><address>127.0.0.1</address></udpv4></locator>
        </initialPeersList>
        <mutation_tries>120</mutation_tries>
      </builtin>
      <allocation>
        <send_buffers>
          <preallocated_number>1</preallocated_number>
          <dynamic>true</dynamic>
        </send_buffers>
      </allocation>
      <propertiesPolicy>
        <properties>
          <property>
            <name>fastdds.type_propagation</name>
            <value>disabled</value>
          </property>
        </properties>
      </propertiesPolicy>
    </rtps>
  </participant>
  <data_writer profile_name="swarm_data_writer" is_default_profile="true">
    <topic>
      <resourceLimitsQos><allocated_samples>1</allocated_samples></resourceLimitsQos>
    </topic>
  </data_writer>
  <data_reader profile_name="swarm_data_reader" is_default_profile="true">
    <topic>
      <resourceLimitsQos><allocated_samples>1</allocated_samples></resourceLimitsQos>
    </topic>
  </data_reader>
</profiles>
