#include "apps/troupe-lab/cluster/faulty_cluster.hpp"

#include "actors/cluster/member_call.hpp"
#include "actors/node/wiring/node_internals.hpp"
#include "actors/runtime/sleep_until.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "messages/proto/rpc.pb.h"

namespace troupe::lab_cluster {

namespace {

using namespace std::literals;
using std::chrono::steady_clock;
using proxy_mode = client_proxy::mode;

const std::string scratch_key = "troupe-lab/scratch";
constexpr auto call_timeout = 30s;

} // namespace

faulty_cluster::faulty_cluster(std::uint16_t first_port, run_log& log,
                               std::function<void()> on_connection)
    : log_{log}, proxy_{first_port},
      members_{cluster::launch({.members = member_count, .advertise_client_urls = proxy_.urls()})} {
  std::vector<std::uint16_t> ports(member_count);
  for (std::size_t member = 0; member < member_count; ++member)
    ports[member] = members_->member(member).client_addresses().front().port;
  proxy_.start(ports, [&log, notify = std::move(on_connection)](std::size_t to, bool is_reached) {
    log.add(is_reached ? run_log::event_type::delivered : run_log::event_type::lost,
            run_log::program_lane, "connect", run_log::lane_of(to));
    notify();
  });
}

faulty_cluster::~faulty_cluster() {
  loop_->stop();
}

std::string faulty_cluster::inject(const fault& one, const std::stop_token& stop) {
  log_.report(describe(one) + " begins");
  const auto began = log_.now();
  const auto end = steady_clock::now() + one.planned_length();
  const auto hit = fmt::format("{} {}", one.type().name, cause(one, stop));
  sleep_until(end, stop);
  if (one.kind == fault_kind::full_store)
    set_space_alarm(false);
  recover();
  proxy_.set_mode(proxy_mode::forward);
  const auto lane = one.kind == fault_kind::stale_member ? run_log::lane_of(one.member) : 0;
  log_.add({run_log::event_type::fault, began, log_.now(), lane, 0, describe(one)});
  log_.add(run_log::event_type::note, run_log::program_lane, "troupe-lab: " + hit);
  log_.report("ended: " + hit);
  return hit;
}

std::string faulty_cluster::cause(const fault& one, const std::stop_token& stop) {
  const auto set_mode = [this](proxy_mode next) {
    return count_text(proxy_.set_mode(next), "connection");
  };
  switch (one.kind) {
  case fault_kind::compacted_watch: {
    const auto closed = set_mode(proxy_mode::close);
    return fmt::format("closed {} and {}", closed, compact());
  }
  case fault_kind::silent_connection:
    return fmt::format("left {} open, but dead", count_text(proxy_.silence(), "connection"));
  case fault_kind::unknown_outcome:
    return fmt::format("dropped the responses on {} and all new ones, and closed them",
                       set_mode(proxy_mode::drop_responses));
  case fault_kind::lost_lease: {
    const auto closed = set_mode(proxy_mode::close);
    return fmt::format("closed {} and {}", closed, expire_leases(one.lasts, stop));
  }
  case fault_kind::new_leader: {
    const auto leader = members_->leader();
    stop_member(leader);
    return fmt::format("stopped member {}; member {} took over", leader, members_->leader());
  }
  case fault_kind::stale_member:
    members_->partition({one.member});
    return fmt::format("cut member {} off from the other members", one.member);
  case fault_kind::no_quorum:
    stop_member((one.member + 1) % member_count);
    stop_member((one.member + 2) % member_count);
    return fmt::format("stopped all members but member {}", one.member);
  case fault_kind::full_store:
    set_space_alarm(true);
    return "raised the NOSPACE alarm";
  }
  throw std::logic_error{"unknown kind of fault"};
}

// A watch resumes one revision after the last, and may start at the compaction revision.
std::string faulty_cluster::compact() {
  const auto store = members_->connect({.timeout = call_timeout});
  store.put(scratch_key, "");
  const auto revision = store.call(kv::erase{scratch_key}).revision;
  store.call(kv::compact{revision});
  return fmt::format("compacted to revision {}", revision);
}

// Revoking a lease early would break a correct lock.
std::string faulty_cluster::expire_leases(milliseconds limit, const std::stop_token& stop) {
  const auto end = steady_clock::now() + limit;
  auto waiting = list_leases();
  const auto all = waiting.size();
  std::erase_if(waiting, [&](std::int64_t id) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    return call<etcdserverpb::LeaseTimeToLiveResponse>(rpc_method::lease_time_to_live, request)
             .ttl()
           >= limit / 1s;
  });
  std::size_t expired = 0;
  while (!waiting.empty() && steady_clock::now() < end
         && sleep_until(steady_clock::now() + 100ms, stop))
    expired +=
      std::erase_if(waiting, [left = list_leases()](auto id) { return !left.contains(id); });
  return fmt::format("let {} expire, of {}", count_text(expired, "lease"), all);
}

std::set<std::int64_t> faulty_cluster::list_leases() {
  const auto listed = call<etcdserverpb::LeaseLeasesResponse>(rpc_method::lease_leases,
                                                              etcdserverpb::LeaseLeasesRequest{});
  std::set<std::int64_t> ids;
  for (const auto& lease : listed.leases())
    ids.insert(lease.id());
  return ids;
}

void faulty_cluster::set_space_alarm(bool is_raised) {
  etcdserverpb::AlarmRequest request;
  request.set_action(is_raised ? request.ACTIVATE : request.DEACTIVATE);
  request.set_alarm(etcdserverpb::NOSPACE);
  request.set_memberid(members_->id(0).value);
  call<etcdserverpb::AlarmResponse>(rpc_method::maintenance_alarm, request);
}

void faulty_cluster::stop_member(std::size_t member) {
  log_.add(run_log::event_type::crashed, run_log::lane_of(member));
  members_->stop(member);
}

void faulty_cluster::recover() {
  members_->heal();
  for (std::size_t member = 0; member < member_count; ++member)
    if (!members_->is_running(member)) {
      members_->restart(member);
      log_.add(run_log::event_type::restarted, run_log::lane_of(member));
    }
  for (std::size_t member = 0; member < member_count; ++member)
    try {
      members_->connect(member, {.timeout = call_timeout}).get(scratch_key);
      if (!members_->member(member).await_ready(call_timeout))
        throw cluster_error{fmt::format("member {} does not become ready", member)};
    } catch (const kv::error& error) {
      throw cluster_error{fmt::format("member {} does not serve: {}", member, error.what())};
    }
}

template <class Response>
Response faulty_cluster::call(rpc_method method, const google::protobuf::Message& request) {
  auto response =
    clusters::call_member<Response>(loop_, node_internals::port_of(members_->member(0)), method,
                                    request.SerializeAsString(), call_timeout);
  if (!response)
    throw cluster_error{"member 0 has failed an " + request.GetTypeName()};
  return std::move(*response);
}

} // namespace troupe::lab_cluster
