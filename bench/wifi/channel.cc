// One 802.11n access point of ns-3 3.37 as a library, which ns3_channel.py advances.
//
// It carries link-layer packets, each known by a number and a size. The access point is the last
// node. All that is not set here is ns-3's default. The compiled library links to ns-3, which is
// licensed under the GPL: do not distribute it.

#include <ns3/config.h>
#include <ns3/constant-position-mobility-model.h>
#include <ns3/ht-frame-exchange-manager.h>
#include <ns3/node-container.h>
#include <ns3/recipient-block-ack-agreement.h>
#include <ns3/rng-seed-manager.h>
#include <ns3/simulator.h>
#include <ns3/socket.h>
#include <ns3/ssid.h>
#include <ns3/string.h>
#include <ns3/wifi-mac-helper.h>
#include <ns3/wifi-mac.h>
#include <ns3/wifi-net-device.h>
#include <ns3/wifi-phy-state-helper.h>
#include <ns3/yans-wifi-helper.h>

#include <algorithm>
#include <deque>
#include <map>

using namespace ns3;

namespace {

constexpr uint16_t kIpv4 = 0x0800;

NodeContainer nodes;
NetDeviceContainer devices;
std::deque<int64_t> arrivals;
int64_t busyNs, busyUntilNs;

bool Receive(Ptr<NetDevice>, Ptr<const Packet> packet, uint16_t, const Address&) {
  int64_t number;
  packet->CopyData(reinterpret_cast<uint8_t*>(&number), sizeof number);
  if (number) {
    arrivals.push_back(number);
    Simulator::Stop();
  }
  return true;
}

// Adds up the time in which at least one radio transmits. Gaps and backoff do not count.
void CountAirtime(Time start, Time duration, WifiPhyState state) {
  if (state != WifiPhyState::TX) return;
  int64_t from = std::max(start.GetNanoSeconds(), busyUntilNs);
  busyUntilNs = std::max(busyUntilNs, (start + duration).GetNanoSeconds());
  busyNs += busyUntilNs - from;
}

void Transmit(int from, int to, int64_t number, int size, int priority) {
  auto packet = Create<Packet>(reinterpret_cast<uint8_t*>(&number), sizeof number);
  packet->AddPaddingAtEnd(size - sizeof number);
  SocketPriorityTag tag;
  tag.SetPriority(priority);
  packet->AddPacketTag(tag);
  auto device = devices.Get(from);
  device->Send(packet, to < 0 ? device->GetBroadcast() : devices.Get(to)->GetAddress(), kIpv4);
}

// After a lost frame, ns-3 can hold back the later ones until its window of 64 is full, which takes
// seconds on a quiet link. Linux gives up after 100 ms, and so does this. It reads private members.
void SkipLostFrames() {
  static std::map<void*, std::pair<int, Time>> gaps;  // the missing frame, and since when
  for (auto it = devices.Begin(); it != devices.End(); ++it) {
    auto exchange = DynamicCast<WifiNetDevice>(*it)->GetMac()->GetFrameExchangeManager();
    for (auto& [peer, agreement] : DynamicCast<HtFrameExchangeManager>(exchange)->m_agreements) {
      auto& [missing, since] = gaps[&agreement];
      if (agreement.m_bufferedMpdus.empty() || missing != agreement.m_winStartB) {
        missing = agreement.m_winStartB;
        since = Simulator::Now();
      } else if (Simulator::Now() - since >= MilliSeconds(100)) {
        agreement.NotifyReceivedBar(agreement.m_bufferedMpdus.begin()->first.first);
      }
    }
  }
  Simulator::Schedule(MilliSeconds(10), &SkipLostFrames);
}

void Halt() { Simulator::Stop(); }

}  // namespace

extern "C" {

void channel_default(const char* attribute, const char* value) {
  Config::SetDefault(attribute, StringValue(value));
}

// With fading, the rate control must guess as a real one does; the ideal one knows each signal.
void channel_open(int stations, int seed, int fading) {
  RngSeedManager::SetRun(seed);
  nodes.Create(stations + 1);
  YansWifiPhyHelper phy;
  auto channel = YansWifiChannelHelper::Default();
  if (fading) channel.AddPropagationLoss("ns3::JakesPropagationLossModel");
  phy.SetChannel(channel.Create());
  phy.Set("ChannelSettings", StringValue("{36, 20, BAND_5GHZ, 0}"));
  WifiHelper wifi;
  wifi.SetStandard(WIFI_STANDARD_80211n);
  wifi.SetRemoteStationManager(fading ? "ns3::MinstrelHtWifiManager" : "ns3::IdealWifiManager");
  for (int i = 0; i <= stations; ++i) {
    nodes.Get(i)->AggregateObject(CreateObject<ConstantPositionMobilityModel>());
    WifiMacHelper mac;
    auto role = i == stations ? "ns3::ApWifiMac" : "ns3::StaWifiMac";
    mac.SetType(role, "Ssid", SsidValue(Ssid("swarm")));
    devices.Add(wifi.Install(phy, mac, nodes.Get(i)));
    auto device = DynamicCast<WifiNetDevice>(devices.Get(i));
    device->SetReceiveCallback(MakeCallback(&Receive));
    device->GetPhy()->GetState()->TraceConnectWithoutContext("State", MakeCallback(&CountAirtime));
  }
  SkipLostFrames();
}

void channel_place(int node, double x, double y) {
  nodes.Get(node)->GetObject<MobilityModel>()->SetPosition(Vector(x, y, 0));
}

// A negative receiver means multicast. The arrival of number 0 is not reported.
void channel_send(int64_t atNs, int from, int to, int64_t number, int size, int priority) {
  Time delay = NanoSeconds(atNs) - Simulator::Now();
  Simulator::ScheduleWithContext(from, delay, &Transmit, from, to, number, size, priority);
}

// Runs until the given time or the first arrival, and returns the time reached.
int64_t channel_run(int64_t untilNs) {
  if (NanoSeconds(untilNs) > Simulator::Now()) {
    EventId halt = Simulator::Schedule(NanoSeconds(untilNs) - Simulator::Now(), &Halt);
    Simulator::Run();
    Simulator::Remove(halt);
  }
  return Simulator::Now().GetNanoSeconds();
}

// Returns the number of the next packet that has arrived, or 0.
int64_t channel_take() {
  if (arrivals.empty()) return 0;
  int64_t first = arrivals.front();
  arrivals.pop_front();
  return first;
}

int64_t channel_busy_ns() { return busyNs; }
void channel_close() { Simulator::Destroy(); }
}
