#include "actors/storage/store_core.hpp"

#include "actors/auth/audit_log.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/log/slow_request_log.hpp"
#include "actors/storage/auth_change_log.hpp"
#include "actors/storage/command_labels.hpp"
#include "messages/bootstrap_record.hpp"
#include "messages/ensure.hpp"
#include "messages/feature_level.hpp"
#include "storage/auth/lease_access.hpp"
#include "storage/auth/request_access.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/mvcc/change_journal.hpp"
#include "storage/requests/change_log.hpp"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"
#include "storage/requests/downgrade.hpp"
#include "storage/requests/kubernetes_txn.hpp"
#include "storage/requests/kv_apply.hpp"
#include "storage/requests/kv_checks.hpp"
#include "storage/requests/lease_apply.hpp"
#include "storage/requests/membership.hpp"
#include "storage/requests/recovery.hpp"
#include "storage/requests/request_limits.hpp"
#include "storage/requests/request_parser.hpp"
#include "storage/storage_error.hpp"
#include "storage/v2/tree.hpp"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>

namespace troupe::apply {

namespace {

/// A batch ends once it has changed this many keys. A single entry may change many more.
/// Each range in a later entry of the batch steps over the changes that it covers.
constexpr std::size_t max_batch_changes = 10'000;
/// It also ends once its v2 changes hold this much memory.
constexpr std::size_t max_batch_v2_bytes = std::size_t{32} << 20;
/// And once it has run for this long, so that a backlog of costly entries shows progress.
constexpr std::chrono::milliseconds max_batch_time{100};
/// The applier shares threads with Raft, so it encodes no larger response.
constexpr std::size_t max_unencoded_bytes = 1024;

[[noreturn]] void refuse_newer(const char* what, std::uint64_t number) {
  throw storage::storage_error{
    errc::data_newer, std::string{"the Raft log holds "} + what + " " + std::to_string(number)
                        + ", which this version does not know; start a newer version on this data"};
}

bool is_physical_compaction(const command& what) {
  return what.kind == command_kind::compact
         && parse<etcdserverpb::CompactionRequest>(what).physical();
}

/// Every start of a member publishes a random number, so two branches of a history differ in it.
mvcc::change_journal::lineage lineage_of(const mvcc::store& store, cluster_id cluster) {
  mvcc::state_digest hash;
  for (const auto& [id, run] : known_runs(store))
    hash.put(storage::family::member, std::to_string(id.value), std::to_string(run.incarnation));
  return {bootstrap_id_of(stored_configuration(store, cluster)).value, hash.records};
}

class leases_and_quotas final : public stored_leases {
public:
  leases_and_quotas(const mvcc::store& store, const quota::quota_store& quotas)
      : stored_leases{store}, quotas_{quotas} {}

  bool is_over_quota(const mvcc::source& before, const write_set& writes) const override {
    return quotas_.refuses(before, writes);
  }

private:
  const quota::quota_store& quotas_;
};

void apply_recovery(mvcc::store& store, v2::tree& v2_keys, const record::Recovery& recovery,
                    std::vector<lease_change>& changes) {
  const auto revision = store.revision();
  const auto earlier_changes = changes.size();
  recover(store, v2_keys, recovery, changes);
  log::info("continuing from an earlier state",
            {{"revision", revision},
             {"new-revision", store.revision()},
             {"ended-leases", changes.size() - earlier_changes}});
}

void log_verdict(const std::string& folder, quota::folder_state state) {
  if (state == troupepb::QuotaUsage::OPEN)
    log::info("prefix is below its quota again", {{"prefix", folder}});
  else
    log::warn("prefix has reached its quota",
              {{"prefix", folder}, {"refused", quota::refused_puts(state)}});
}

} // namespace

store_core::store_core(mvcc::store& store, apply_identity identity,
                       std::function<std::uint64_t()> database_size)
    : store_(store), identity_(identity), database_size_(std::move(database_size)), alarms_(store),
      raised_(alarms_.raised()), auth_(store), quotas_(store),
      v2_(std::make_shared<v2::tree>(store)) {
  store.journal().start({store.applied().index.value, store.revision(), store.digest().keys,
                         lineage_of(store, identity.cluster)});
}

void store_core::share_auth_state(std::shared_ptr<auth::shared_auth_state> shared) {
  shared_auth_ = std::move(shared);
  shared_auth_->set(auth_.published());
}

void store_core::count_in(metrics::meter meter, std::chrono::nanoseconds slow) {
  meter_ = std::move(meter);
  slow_ = slow;
  meter_->apply.applied_index.set(static_cast<std::int64_t>(store_.applied().index.value));
  meter_->alarms.note(raised_);
  meter_->alarms.note(alarms_.all());
}

store_overview store_core::overview() const {
  return {status(), applied_members(store_, identity_.cluster), mark(store_.applied()),
          auth_.published(), std::make_shared<quota::quota_state>(quotas_.state())};
}

store_status store_core::status() const {
  return {.progress = {.upto = store_.applied(),
                       .flushed = store_.flushed(),
                       .alarms = raised_,
                       .feature_level = store_.feature_level(),
                       .response_time = response_time_,
                       .voided = voided_},
          .revision = store_.revision(),
          .floor = store_.compacted(),
          .space_alarm = alarms_.space_alarm_of(identity_.member),
          .full_members = alarms_.full_members(),
          .next_v2_expiration = v2_->next_expiration(),
          .v2_expiry_backlog = v2_->has_expiry_backlog()};
}

state_mark store_core::mark(entry_id at) const {
  const auto digest = store_.digest();
  return {at, digest.keys, digest.records};
}

std::uint64_t store_core::database_size() const {
  return database_size_ ? database_size_() : 0;
}

store_result store_core::execute(store_batch batch) {
  store_result out;
  term_ = batch.term;
  out.marks.reserve(batch.entries.size());
  out.responses.reserve(
    static_cast<std::size_t>(std::ranges::count(batch.entries, true, &batch_entry::awaited)));
  auto last = store_.applied();
  batch_time_ = {};
  for (auto& next : batch.entries) {
    if (store_.open_changes() >= max_batch_changes || v2_->pending_bytes() >= max_batch_v2_bytes
        || batch_time_ >= max_batch_time || out.voided) {
      out.remaining.push_back({.what = std::move(next.what)});
      continue;
    }
    ensure(next.what.id.index == last.index + 1, "entries are applied in order, each once");
    last = next.what.id;
    execute_entry(next, out);
    if (out.is_abandoned)
      return out;
    out.marks.push_back(mark(last));
    std::optional<mvcc::change_journal::lineage> lineage;
    if (std::exchange(members_changed_, false)) {
      out.members = applied_members(store_, identity_.cluster);
      lineage = lineage_of(store_, identity_.cluster);
    }
    store_.journal().end_entry(last.index.value, store_.revision(), store_.digest().keys, lineage);
  }
  if (last != store_.applied())
    commit(last, out);
  if (batch.measure_size)
    out.size_bytes = database_size();
  if (batch.pin)
    out.pinned = store_.pin();
  if (batch.sample_times)
    out.times = read::sample_revision_times(*store_.pin());
  out.v2_changes = v2_->take_changes();
  out.leases.upto = last;
  out.status = status();
  return out;
}

void store_core::commit(entry_id upto, store_result& out) {
  out.auth = auth_.take_update();
  if (out.auth && shared_auth_)
    shared_auth_->set(out.auth->state);
  const auto start = meter_.now();
  out.events = store_.commit(upto);
  const auto took = meter_.since(start);
  if (took > slow_)
    read::log_slow_request("", "RocksDB write up to index " + std::to_string(upto.index.value),
                           took, slow_);
  meter_->apply.commit_duration.observe(took);
  meter_->apply.batch_entries.observe(out.marks.size());
  meter_->apply.applied_index.set(static_cast<std::int64_t>(upto.index.value));
}

void store_core::count(const command& what, bool success, std::chrono::nanoseconds took) const {
  auto& apply = meter_->apply;
  if (took > slow_) {
    apply.slow_applies.add();
    read::log_slow_request("", summary_of(what), took, slow_);
  }
  if (auto op = op_of(what.kind))
    apply.applied(*op, success, took);
}

void store_core::count(const op_counts& ops) const {
  auto& apply = meter_->apply;
  apply.puts.add(ops.puts);
  apply.deletes.add(ops.deletes);
  apply.ranges.add(ops.ranges);
  apply.put_bytes.add(ops.put_bytes);
  // As in etcd, only a request with several operations counts as a transaction.
  if (ops.all() > 1)
    apply.txns.add();
}

void store_core::execute_entry(batch_entry& next, store_result& out) {
  const auto& what = next.what;
  const auto counter = what.origin.counter;
  awaited_ = next.awaited;
  room_ = read::answer_room{awaited_ ? max_response_bytes_ : 0};
  switch (what.kind) {
  case entry_kind::term_start:
    return;
  case entry_kind::configuration: {
    const auto added = apply_configuration(store_, what);
    members_changed_ = true;
    if (awaited_)
      out.responses.push_back({.counter = counter, .answer = member_answer(added)});
    return;
  }
  case entry_kind::command:
    break;
  default:
    refuse_newer("an entry of kind", static_cast<unsigned>(what.kind));
  }
  auto command = decode_command(what.payload);
  ensure(command.has_value(), "a command is never empty");
  auto envelope = unwrap(*command);
  store_.set_stamp(envelope.stamp.view());
  has_sender_ = envelope.sender.has_value();
  if (has_sender_)
    sender_ = std::move(*envelope.sender);
  else if (sender_.proven_by != caller::proof::none)
    sender_ = {};
  txn_limit_ = envelope.txn_limit;
  const auto start = meter_.now();
  parsed_ = std::move(next.parsed);
  auto answer = apply_or_void(*command, what, out);
  parsed_ = nullptr;
  const auto took = meter_.since(start);
  batch_time_ += took;
  if (std::exchange(reads_for_response_, false))
    response_time_ += took;
  // "Already compacted" is a normal response, not a failure.
  count(*command, answer.error == errc::none || answer.error == errc::compacted, took);
  if (identity_.proposed(what) && counter >= first_lease_counter)
    out.leases.applied_proposals.push_back(counter);
  // These errors are about the user that the request names, not about its caller.
  const bool names_bad_user =
    answer.error == errc::user_not_found
    || (answer.error == errc::user_empty && auth_.state().check_root(sender_) == errc::none);
  if (awaited_ && !names_bad_user)
    auth::audit_denial(name_of(command->kind), sender_, answer.error);
  if (awaited_) {
    const bool after_removal = answer.error == errc::none && is_physical_compaction(*command);
    out.responses.push_back({counter, std::move(answer), after_removal, std::move(unencoded_)});
  }
}

rpc_answer store_core::apply_or_void(const command& what, const entry& from, store_result& out) {
  using enum command_kind;
  const auto revision = store_.revision();
  try {
    return apply_command(what, from.id, out);
  } catch (const storage::read_error& failure) {
    const bool names_keys =
      what.kind == put || what.kind == delete_range || what.kind == txn || what.kind == limited_txn;
    if (!may_void_ || !names_keys || !identity_.proposed(from)
        || stored_configuration(store_, identity_.cluster).everyone().size() > 1)
      throw;
    log::error(
      "refused a write to keys that this member cannot read; see `troupectl salvage --help`",
      {{"request", summary_of(what)}, {"error", failure.what()}});
    out.voided = voided_ = from.id.index;
    out.is_abandoned = store_.revision() != revision;
    return refuse_with({}, errc::unhealthy,
                       "etcdserver: this member cannot read the keys of this write from its disk; "
                       "nothing was written. See its log");
  }
}

// A compaction, alarm, downgrade or grant without a caller comes from a member itself, or was
// admitted while auth was off.
errc store_core::check_caller(const command& what) const {
  const auto& state = auth_.state();
  if (!state.enabled)
    return errc::none;
  switch (what.kind) {
  case command_kind::compact:
  case command_kind::alarm:
  case command_kind::downgrade:
    return has_sender_ ? state.check_root(sender_) : errc::none;
  case command_kind::lease_grant:
    return has_sender_ ? state.check_identity(sender_) : errc::none;
  case command_kind::lease_revoke:
    return auth::check_lease(state, sender_, auth::access::write, store_,
                             {parse<etcdserverpb::LeaseRevokeRequest>(what).id()});
  case command_kind::v2_write:
    return state.check_v2(sender_);
  case command_kind::set_quota:
    return state.check_root(sender_);
  default:
    return errc::none;
  }
}

bool store_core::may_write_lease(lease_id lease) const {
  return auth::allows_lease(auth_.state().permissions_of(sender_), auth::access::write, store_,
                            lease);
}

template <class Request>
errc store_core::check_keys(const Request& request) const {
  if (!auth_.state().enabled)
    return errc::none;
  if constexpr (std::is_same_v<Request, etcdserverpb::DeleteRangeRequest>)
    return auth::check_request(auth_.state(), sender_, request);
  else
    return auth::check_request(
      auth_.state(), sender_, request,
      auth::lease_check{[this](lease_id lease) { return may_write_lease(lease); }});
}

rpc_answer store_core::apply_auth(const command& what, log_index at) {
  const auto request = parse<record::AuthCommand>(what);
  auto verdict = request.has_login() ? errc::none : auth_.state().check_root(sender_);
  if (verdict == errc::none)
    verdict = auth_.apply(request);
  if (verdict == errc::none)
    log_auth_change(request, sender_, at);
  // The responses to all auth commands share this wire format.
  etcdserverpb::AuthEnableResponse response;
  response.mutable_header()->set_revision(store_.revision());
  return finish(verdict, response);
}

rpc_answer store_core::apply_command(const command& what, entry_id at, store_result& out) {
  if (auto verdict = check_caller(what); verdict != errc::none)
    return refuse_with({}, verdict);
  if (auto verdict = service::check_alarms(raised_, what.kind, false); verdict != errc::none)
    return refuse_with({}, verdict);
  switch (what.kind) {
  case command_kind::put:
  case command_kind::delete_range:
  case command_kind::limited_txn:
  case command_kind::txn: {
    const auto kv = parsed_ ? parsed_ : parse_kv_command(what);
    return std::visit([this](auto& x) { return apply_kv(x.first, x.second); }, *kv);
  }
  case command_kind::raise_feature_level:
    raise_level(decode_raise_feature_level(what.body));
    return {};
  case command_kind::compact:
    return compact(parse<etcdserverpb::CompactionRequest>(what), out);
  case command_kind::publish_member:
    // Member attributes are not validated before they are proposed; invalid UTF-8 is ignored.
    if (record::PublishMember attributes; service::parse_accepted(attributes, what.body.view())) {
      if (attributes.has_recovery() && (attributes.member_id() == 0 || known_runs(store_).empty()))
        apply_recovery(store_, *v2_, attributes.recovery(), out.leases.changes);
      apply_publication(store_, attributes);
      members_changed_ = true;
    }
    return {};
  case command_kind::lease_grant:
  case command_kind::lease_revoke:
  case command_kind::lease_expiry:
  case command_kind::lease_checkpoints:
    return apply_lease(what, at, out.leases.changes);
  case command_kind::alarm:
  case command_kind::quota_alarm:
  case command_kind::downgrade:
    return apply_maintenance(what, out);
  case command_kind::auth:
    return apply_auth(what, at.index);
  case command_kind::v2_write:
    return apply_v2(what, at.index);
  case command_kind::v2_expiry:
    v2_->expire(parse<v2::Expiry>(what).now());
    return {};
  case command_kind::set_quota:
  case command_kind::quota_verdicts:
    return apply_quota(what, out);
  case command_kind::with_stamp:
  case command_kind::with_caller:
    break;
  }
  refuse_newer("a command of kind", static_cast<unsigned>(what.kind));
}

void store_core::raise_level(std::uint64_t level) {
  if (level > supported_feature_level)
    refuse_newer("cluster feature level", level);
  const auto before = store_.feature_level();
  store_.raise_feature_level(static_cast<std::uint32_t>(level));
  if (before < records_rehash_level && level >= records_rehash_level)
    rehash_without_membership(store_);
}

rpc_answer store_core::apply_kv(etcdserverpb::PutRequest& request,
                                etcdserverpb::PutResponse& response) {
  if (const auto denial = check_keys(request); denial != errc::none)
    return refuse_with({}, denial);
  const op_counts ops{.puts = 1, .put_bytes = request.key().size() + request.value().size()};
  auto verdict =
    apply::apply(*store_.begin(), request, response, leases_and_quotas{store_, quotas_}, room_);
  if (verdict == errc::none)
    count(ops);
  return finish(verdict, response);
}

rpc_answer store_core::apply_kv(const etcdserverpb::DeleteRangeRequest& request,
                                etcdserverpb::DeleteRangeResponse& response) {
  if (const auto denial = check_keys(request); denial != errc::none)
    return refuse_with({}, denial);
  reads_for_response_ = awaited_ && request.prev_kv();
  auto verdict = apply::apply(*store_.begin(), request, response, room_);
  if (verdict == errc::none)
    count({.deletes = 1});
  return finish(verdict, response);
}

rpc_answer store_core::apply_kv(etcdserverpb::TxnRequest& request,
                                etcdserverpb::TxnResponse& response) {
  if (const auto denial = check_keys(request); denial != errc::none)
    return refuse_with({}, denial);
  if (raised_.no_space && service::can_put(request) && !passes_space_alarm(request))
    return refuse_with({}, errc::no_space);
  auto txn = store_.begin();
  const read::brief_source reads{*txn, read::brevity_of(txn_limit_.value_or(txn_read_limit{}))};
  op_counts ops;
  auto verdict = apply::apply(*txn, request, response, leases_and_quotas{store_, quotas_}, room_,
                              max_deleted_keys, txn_limit_ ? &reads : nullptr, &ops);
  if (reads.cut())
    return refuse_with({}, verdict, read::txn_limit_error(reads, *txn_limit_));
  if (verdict == errc::none) {
    if (!awaited_)
      ops.ranges = 0;
    reads_for_response_ = ops.ranges > 0;
    count(ops);
  }
  return finish(verdict, response);
}

// The member that proposes an update has checked that its store is not far beyond the quota.
bool store_core::passes_space_alarm(const etcdserverpb::TxnRequest& request) {
  using enum service::kubernetes_txn;
  const auto kind =
    store_.feature_level() >= quota_feature_level ? service::kubernetes_txn_of(request) : none;
  return kind != none && !alarms_.has_client_space_alarm()
         && (kind == compaction || store_.begin()->summarize(service::kubernetes_compaction_key));
}

rpc_answer store_core::apply_quota(const command& what, store_result& out) {
  if (what.kind == command_kind::quota_verdicts) {
    const auto all = parse<record::QuotaVerdicts>(what);
    for (const auto& each : all.verdicts()) {
      const quota::verdict wanted{static_cast<quota::folder_state>(each.state()),
                                  each.margin_end_bytes()};
      const auto before = quotas_.apply(each.folder(), wanted);
      if (before)
        out.quota_changes.emplace_back(std::pair{each.folder(), wanted});
      if (before && before->state != wanted.state)
        log_verdict(each.folder(), wanted.state);
    }
  } else {
    const auto request = parse<troupepb::SetQuotaRequest>(what);
    const auto& wanted = request.quota();
    const auto opened = quotas_.apply(wanted);
    if (!opened)
      return refuse_with({}, errc::invalid_quota, "troupe: " + opened.error());
    for (const auto& folder : *opened)
      out.quota_changes.emplace_back(std::pair{folder, quota::verdict{}});
    out.quota_changes.emplace_back(wanted);
    log::info("changed the quota of a prefix", {{"prefix", wanted.prefix()},
                                                {"max-bytes", wanted.max_bytes()},
                                                {"max-keys", wanted.max_keys()}});
  }
  troupepb::SetQuotaResponse response;
  response.mutable_header()->set_revision(store_.revision());
  return finish(errc::none, response);
}

rpc_answer store_core::apply_v2(const command& what, log_index at) {
  const auto request = parse<v2::Request>(what);
  if (raised_.no_space && v2::needs_space(request))
    return refuse_with({}, errc::no_space);
  auto result = v2_->apply(request);
  if (!awaited_)
    return {};
  result.set_raft_index(at.value);
  result.set_raft_term(term_.value);
  return reply_with({}, blob{result.SerializeAsString()});
}

rpc_answer store_core::apply_maintenance(const command& what, store_result& out) {
  if (what.kind == command_kind::downgrade) {
    etcdserverpb::DowngradeResponse response;
    auto verdict = apply::apply(store_, parse<etcdserverpb::DowngradeRequest>(what), response);
    return finish(verdict, response);
  }
  const auto before = alarms_.space_alarm_of(identity_.member);
  if (what.kind == command_kind::quota_alarm) {
    alarms_.apply(parse<record::QuotaAlarm>(what));
    refresh_alarms(out);
    return {};
  }
  etcdserverpb::AlarmResponse response;
  alarms_.apply(parse<etcdserverpb::AlarmRequest>(what), response);
  if (before == alarm_table::space_alarm::by_quota
      && alarms_.space_alarm_of(identity_.member) == alarm_table::space_alarm::none)
    out.disarmed_at_bytes = database_size();
  refresh_alarms(out);
  response.mutable_header()->set_revision(store_.revision());
  return finish(errc::none, response);
}

// Only MemberAdd adds a member. The other membership responses share one wire format.
rpc_answer store_core::member_answer(std::optional<member_id> added) {
  if (!added) {
    etcdserverpb::MemberUpdateResponse response;
    show_members(store_, *response.mutable_members());
    return finish(errc::none, response);
  }
  etcdserverpb::MemberAddResponse response;
  show_members(store_, *response.mutable_members());
  for (const auto& member : response.members())
    if (member.id() == added->value)
      *response.mutable_member() = member;
  return finish(errc::none, response);
}

void store_core::refresh_alarms(store_result& out) {
  const auto now = alarms_.raised();
  meter_->alarms.note(alarms_.all());
  if (now == raised_)
    return;
  out.make_room = out.make_room || (now.no_space && !raised_.no_space);
  raised_ = now;
  meter_->alarms.note(raised_);
}

rpc_answer store_core::apply_lease(const command& what, entry_id at,
                                   std::vector<lease_change>& changes) {
  switch (what.kind) {
  case command_kind::lease_grant: {
    etcdserverpb::LeaseGrantResponse response;
    auto request = parse<etcdserverpb::LeaseGrantRequest>(what);
    auto verdict = grant(store_, request, at.index, response, changes);
    return finish(verdict, response);
  }
  case command_kind::lease_revoke: {
    etcdserverpb::LeaseRevokeResponse response;
    auto request = parse<etcdserverpb::LeaseRevokeRequest>(what);
    auto verdict = revoke(store_, request, response, changes);
    return finish(verdict, response);
  }
  case command_kind::lease_expiry:
    expire(store_, parse<record::LeaseExpiry>(what), at.term, changes);
    return {};
  case command_kind::lease_checkpoints:
    checkpoint(store_, parse<record::LeaseCheckpoints>(what), at.term, changes);
    return {};
  default:
    fail_invariant("apply_lease gets only lease commands", std::source_location::current());
  }
}

rpc_answer store_core::compact(const etcdserverpb::CompactionRequest& request, store_result& out) {
  etcdserverpb::CompactionResponse response;
  auto txn = store_.begin();
  auto verdict = check_compaction(*txn, request.revision());
  response.mutable_header()->set_revision(txn->revision());
  txn.reset();
  if (verdict == errc::none) {
    store_.compact(request.revision());
    out.floor_raised = true;
    out.make_room = out.make_room || raised_.no_space;
  }
  return finish(verdict, response);
}

template <class Response>
rpc_answer store_core::finish(errc verdict, Response& response) {
  if (verdict != errc::none)
    return refuse_with({}, verdict);
  if (!awaited_)
    return {};
  auto& header = *response.mutable_header();
  header.set_cluster_id(identity_.cluster.value);
  header.set_member_id(identity_.member.value);
  header.set_raft_term(term_.value);
  // The write is applied even though its response cannot be sent.
  if (room_.empty() || response.ByteSizeLong() > max_response_bytes_)
    return refuse_with({}, errc::message_too_large,
                       read::response_limit_error(max_response_bytes_)
                         + "; the request was applied");
  if (!parsed_ || std::cmp_greater(response.GetCachedSize(), max_unencoded_bytes))
    return reply_with({}, blob{response.SerializeAsString()});
  unencoded_ = {std::move(parsed_), &response};
  return reply_with({}, {});
}

} // namespace troupe::apply
