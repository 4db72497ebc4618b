<?xml version="1.0" encoding="UTF-8"?>
<!-- For a camera driver: 32 MiB of shared memory, beside the default transports of Fast DDS. -->
<profiles xmlns="http://www.eprosima.com/XMLSchemas/fastRTPS_Profiles">
  <transport_descriptors>
    <transport_descriptor>
      <transport_id>camera_shm</transport_id>
      <type>SHM</type>
      <segment_size>33554432</segment_size>
    </transport_descriptor>
  </transport_descriptors>
  <participant profile_name="camera" is_default_profile="true">
    <rtps>
      <userTransports>
        <transport_id>camera_shm</transport_id>
      </userTransports>
    </rtps>
  </participant>
</profiles>
