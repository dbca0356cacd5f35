#include "apps/troupe-lab/cluster/faulty_cluster.hpp"

#include "actors/cluster/member_call.hpp"
#include "actors/node/wiring/node_internals.hpp"
#include "actors/runtime/sleep_until.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace troupe::lab_cluster {

namespace {

using namespace std::literals;
using std::chrono::steady_clock;
using proxy_mode = client_proxy::mode;

const std::string scratch_key = "troupe-lab/scratch";
constexpr auto call_timeout = 30s;
constexpr std::string_view reconnect_advice = "After a closed connection, retry with backoff, and "
                                              "resume each watch after the last revision it saw.";

} // namespace

faulty_cluster::faulty_cluster(const cluster_settings& settings, run_log& log,
                               std::function<void()> on_connection)
    : log_{log}, label_{settings.label}, proxy_{settings.first_port},
      members_{cluster::launch(
        {.members = member_count,
         .configure = [adjust = settings.configure](std::size_t, node_config& own) { adjust(own); },
         .advertise_client_urls =
           settings.advertised_urls.empty() ? proxy_.urls() : settings.advertised_urls})} {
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

fault_outcome faulty_cluster::inject(const fault& one, const std::stop_token& stop) {
  log_.report(label_ + describe(one) + " begins");
  const auto began = log_.now();
  auto aimed = one;
  aimed.member = member_of(one);
  auto outcome = cause(aimed, stop);
  outcome.kind = one.kind;
  outcome.text =
    fmt::format("{} {}{}", one.type().name, outcome.text, outcome.is_hit ? "" : " (no hit)");
  if (outcome.is_hit)
    outcome.advice = one.type().advice;
  if (one.kind == fault_kind::full_store)
    set_space_alarm(false);
  recover();
  proxy_.set_mode(proxy_mode::forward);
  const auto lane = one.kind == fault_kind::stale_member ? run_log::lane_of(aimed.member) : 0;
  log_.add({run_log::event_type::fault, began, log_.now(), lane, 0, describe(one)});
  log_.add(run_log::event_type::note, run_log::program_lane, "troupe-lab: " + outcome.text);
  log_.report(label_ + "ended: " + outcome.text);
  return outcome;
}

std::size_t faulty_cluster::member_of(const fault& one) {
  if (one.member != busiest_member)
    return one.member;
  const auto all = proxy_.count_traffic();
  return std::ranges::max_element(all, {},
                                  [](const auto& each) {
                                    return std::tuple{each.watchers, each.connections,
                                                      each.packets};
                                  })
         - all.begin();
}

fault_outcome faulty_cluster::cause(const fault& one, const std::stop_token& stop) {
  const auto before = proxy_.count_traffic();
  // Waits for the fault's time. It has hit a client that waited at the member, or has called it.
  const auto wait = [&](std::string text, std::optional<std::size_t> member = {}) {
    sleep_until(steady_clock::now() + one.lasts, stop);
    const auto after = proxy_.count_traffic();
    std::size_t packets = 0;
    std::size_t watchers = 0;
    for (std::size_t each = 0; each < member_count; ++each)
      if (member.value_or(each) == each) {
        packets += after.at(each).packets - before.at(each).packets;
        watchers += before.at(each).watchers;
      }
    const bool needs_call = one.kind == fault_kind::full_store || one.packet > 0;
    return fault_outcome{
      .text = std::move(text),
      .is_hit = packets >= std::max<std::size_t>(one.packet, 1) || (watchers > 0 && !needs_call),
      .advice = watchers > 0 && one.kind != fault_kind::full_store ? reconnect_advice : ""};
  };
  switch (one.kind) {
  case fault_kind::compacted_watch:
    return hide_writes(one, stop);
  case fault_kind::compaction:
    return {.text = compact(),
            .is_hit = std::ranges::any_of(before, [](const auto& at) { return at.watchers > 0; }),
            .advice = one.type().advice};
  case fault_kind::silent_connection: {
    const auto count = proxy_.silence();
    return {.text = fmt::format("left {} open, but dead", count_text(count, "connection")),
            .is_hit = count > 0};
  }
  case fault_kind::unknown_outcome:
    proxy_.drop_responses_from(one.packet);
    return wait("dropped the responses on all connections, and closed them");
  case fault_kind::lost_lease:
    return lose_all_leases(one, stop);
  case fault_kind::one_lost_lease:
    return lose_one_lease(one, stop);
  case fault_kind::new_leader: {
    const auto leader = members_->leader();
    stop_member(leader);
    return wait(fmt::format("stopped member {}; member {} took over", leader, members_->leader()));
  }
  case fault_kind::stale_member:
    members_->partition({one.member});
    return wait(fmt::format("cut member {} off from the other members", one.member), one.member);
  case fault_kind::no_quorum:
    stop_member((one.member + 1) % member_count);
    stop_member((one.member + 2) % member_count);
    return wait(fmt::format("stopped all members but member {}", one.member));
  case fault_kind::full_store: {
    set_space_alarm(true);
    auto outcome = wait("raised the NOSPACE alarm");
    // The proxy cannot tell a put from a read, so it counts only for a program that has written.
    outcome.advice = outcome.is_hit ? one.type().advice : "";
    outcome.is_hit = outcome.is_hit && revision() > 1 + scratch_writes_;
    return outcome;
  }
  }
  throw std::logic_error{"unknown kind of fault"};
}

fault_outcome faulty_cluster::hide_writes(const fault& one, const std::stop_token& stop) {
  proxy_.set_cut({.watchers = true});
  const auto first = revision();
  sleep_until(steady_clock::now() + one.lasts, stop);
  const auto hidden = revision() - first;
  const auto compacted = compact();
  const auto closed = proxy_.set_cut({});
  return {.text =
            fmt::format("closed {} with a watch during {}, and {}",
                        count_text(closed, "connection"), count_text(hidden, "write"), compacted),
          .is_hit = closed > 0,
          .advice = fault{.kind = fault_kind::compaction}.type().advice};
}

std::int64_t faulty_cluster::revision() {
  etcdserverpb::RangeRequest request;
  request.set_key(scratch_key);
  return call<etcdserverpb::RangeResponse>(rpc_method::kv_range, request).header().revision();
}

// A watch resumes one revision after the last, and may start at the compaction revision.
std::string faulty_cluster::compact() {
  const auto store = members_->connect({.timeout = call_timeout});
  store.put(scratch_key, "");
  const auto revision = store.call(kv::erase{scratch_key}).revision;
  scratch_writes_ += 2;
  store.call(kv::compact{revision});
  return fmt::format("compacted to revision {}", revision);
}

// Revoking a lease early would break a correct lock.
fault_outcome faulty_cluster::lose_all_leases(const fault& one, const std::stop_token& stop) {
  const auto closed = proxy_.set_mode(proxy_mode::close);
  auto leases = list_leases();
  const auto all = leases.size();
  std::erase_if(leases, [&](std::int64_t id) { return !expires_within(id, one.lasts); });
  const auto expired = await_end(leases, one.lasts, stop);
  return {.text = fmt::format("closed {} and let {} expire, of {}",
                              count_text(closed, "connection"), count_text(expired, "lease"), all),
          .is_hit = expired > 0,
          .advice = closed > 0 || !leases.empty() ? reconnect_advice : ""};
}

fault_outcome faulty_cluster::lose_one_lease(const fault& one, const std::stop_token& stop) {
  etcdserverpb::RangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(all.key());
  all.set_keys_only(true);
  all.set_sort_target(etcdserverpb::RangeRequest::CREATE);
  const auto found = call<etcdserverpb::RangeResponse>(rpc_method::kv_range, all);
  std::set<std::int64_t> seen{0};
  std::vector<const mvccpb::KeyValue*> oldest_keys;
  for (const auto& key : found.kvs())
    if (seen.insert(key.lease()).second && expires_within(key.lease(), one.lasts))
      oldest_keys.push_back(&key);
  if (oldest_keys.empty())
    return {.text = "found no key with a lease that expires in time"};
  const auto& key = *oldest_keys[one.lease % oldest_keys.size()];
  proxy_.set_cut({.patterns = lease_patterns(key.lease())});
  const bool has_ended = await_end({key.lease()}, one.lasts, stop) > 0;
  // A successor needs time to act before the holder learns of its loss.
  sleep_until(steady_clock::now() + 2s, stop);
  const auto closed = proxy_.set_cut({});
  return {.text = fmt::format("closed {} that named the lease of {:?}, which has {}",
                              count_text(closed, "connection"), key.key().substr(0, 200),
                              has_ended ? "expired" : "not expired"),
          .is_hit = has_ended,
          .advice = closed > 0 ? reconnect_advice : ""};
}

bool faulty_cluster::expires_within(std::int64_t lease, milliseconds limit) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  return call<etcdserverpb::LeaseTimeToLiveResponse>(rpc_method::lease_time_to_live, request).ttl()
         < limit / 1s;
}

std::size_t faulty_cluster::await_end(std::set<std::int64_t> leases, milliseconds limit,
                                      const std::stop_token& stop) {
  const auto end = steady_clock::now() + limit;
  std::size_t ended = 0;
  while (!leases.empty() && steady_clock::now() < end
         && sleep_until(steady_clock::now() + 100ms, stop))
    ended += std::erase_if(leases, [left = list_leases()](auto id) { return !left.contains(id); });
  return ended;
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

void faulty_cluster::stop_all() {
  for (std::size_t member = 0; member < member_count; ++member)
    stop_member(member);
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
