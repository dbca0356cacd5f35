#include "actors/diagnostics/console/member_reporter.hpp"

#include "actors/net/tls/tls_context.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace troupe::console {

member_reporter::member_reporter(local_sources local,
                                 std::shared_ptr<const auth::shared_auth_state> auth)
    : local_(std::move(local)), auth_(std::move(auth)), window_start_(fsyncs()),
      next_window_start_(window_start_) {}

member_reporter::fsync_totals member_reporter::fsyncs() const {
  const auto& durations = local_.metrics->counters()->storage.sync_duration;
  fsync_totals totals{.at = local_.time->now(), .sum_ns = durations.sum()};
  for (std::size_t i = 0; i <= metrics::disk_histogram::bounds::count; ++i)
    totals.count += durations.in_bucket(i);
  return totals;
}

void member_reporter::on_tick() {
  const std::scoped_lock lock{mutex_};
  if (local_.time->now() - next_window_start_.at >= std::chrono::seconds{30})
    window_start_ = std::exchange(next_window_start_, fsyncs());
}

void member_reporter::add_recent_figures(troupepb::MemberStatus& status) const {
  const std::scoped_lock lock{mutex_};
  const auto now = fsyncs();
  status.set_recent_fsyncs(now.count - window_start_.count);
  const auto from = status.recent_fsyncs() > 0 ? window_start_ : fsync_totals{};
  if (now.count > 0)
    status.set_fsync_us((now.sum_ns - from.sum_ns) / (now.count - from.count) / 1000);
  for (const auto& election : local_.metrics->counters()->raft.elections.newest_first())
    if (now.at - election.at < std::chrono::minutes{10} && election.previous_leader != member_id{})
      status.set_recent_elections(status.recent_elections() + 1);
}

troupepb::MemberDetails member_reporter::details(bool with_load) const {
  const auto& counters = *local_.metrics->counters();
  const auto store = local_.metrics->store();
  const auto uptime = std::chrono::floor<std::chrono::seconds>(local_.time->now() - local_.started);
  troupepb::MemberDetails result;
  auto& status = *result.mutable_status();
  status.set_name(local_.name);
  status.set_version("troupe " TROUPE_VERSION);
  status.set_degradation(
    std::string{explanation_of(static_cast<health_cause>(counters.health.cause.value()))});
  status.set_revision(store.revision.value_or(0));
  status.set_compact_revision(store.compacted.value_or(0));
  status.set_resumed_revision(store.resumed);
  status.set_keys(store.keys.value_or(0));
  status.set_auto_compaction(local_.auto_compaction);
  status.set_time(local_.time->unix_seconds());
  status.set_start_time(status.time() - uptime.count());
  status.set_compaction_time(counters.maintenance.last_compaction.value());
  status.set_scrub_time(counters.maintenance.last_scrub.value());
  status.set_damaged_store_files(
    static_cast<std::uint32_t>(counters.maintenance.damaged_store_files.value()));
  status.set_damaged_log_files(
    static_cast<std::uint32_t>(counters.maintenance.damaged_log_files.value()));
  status.set_disk_bytes(static_cast<std::uint64_t>(counters.maintenance.disk_bytes.value()));
  status.set_disk_available_bytes(
    static_cast<std::uint64_t>(counters.maintenance.disk_available_bytes.value()));
  status.set_migration_postponed(counters.maintenance.migration_postponed.value() != 0);
  status.mutable_started_peer_urls()->Add(local_.peer_urls.begin(), local_.peer_urls.end());
  status.set_lacks_log_tail(local_.lost_log_tail && counters.raft.leader_changes.value() == 0);
  status.set_backup_time(counters.maintenance.backup_stored_until.value());
  status.set_backup_base_failing(counters.maintenance.backup_base_failing.value() != 0);
  status.set_backup_expiry_failing(counters.maintenance.backup_expiry_failing.value() != 0);
  status.set_witness(static_cast<troupepb::MemberStatus::Witness>(counters.witness.state.value()));
  status.set_alone(counters.witness.alone.value() != 0);
  add_recent_figures(status);
  for (const auto& [port, context] : local_.metrics->certificates()) {
    for (const auto& expiry : context->expiries()) {
      auto& certificate = *status.add_certificates();
      certificate.set_port(std::string{tls::name_of(port)});
      certificate.set_file(std::string{expiry.kind});
      certificate.set_time(expiry.unix_seconds);
      certificate.set_self_signed(expiry.is_self_signed);
    }
  }
  for (const auto& role : auth_->get()->roles_with_conflicting_grants())
    result.add_conflicting_roles(role);
  result.set_auth_disabled(counters.raft.leads.value() != 0
                           && counters.maintenance.quarantined.value() == 0
                           && !auth_->get()->enabled);
  if (with_load)
    *result.mutable_load() = counters.load->report();
  return result;
}

} // namespace troupe::console
