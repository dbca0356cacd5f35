#include "apps/troupectl/migrate/running_source.hpp"

#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/connection_arguments.hpp"
#include "apps/troupectl/migrate/outage.hpp"
#include "apps/troupectl/transfer/metrics_page.hpp"
#include "apps/troupectl/transfer/range_pages.hpp"
#include "storage/etcd/bbolt_reader.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/schema.hpp"
#include "storage/fs/temporary_file.hpp"

#include <algorithm>
#include <ostream>
#include <unordered_map>

namespace troupe::ctl {

namespace {

/// Runs `calls`, and adds the endpoint to the error of a failed call.
template <class Function>
auto at_endpoint(const std::string& endpoint, Function calls) {
  try {
    return calls();
  } catch (const login_failed& error) {
    throw command_failed(error.code, endpoint + ": " + error.what(), error.detail);
  } catch (const call_failed& error) {
    // etcd 3.4 refuses a snapshot with the status Unknown.
    const bool needs_root =
      error.cause == errc::permission_denied || error.cause == errc::user_empty;
    throw command_failed(exit_error,
                         endpoint + ": " + error.what()
                           + (needs_root ? "; set --user to a user with the root role" : ""),
                         error.detail);
  }
}

const std::string& endpoint_of_member(const client& member) {
  return member.options().endpoints.front();
}

[[noreturn]] void fail_source_changed(const std::string& change) {
  throw command_failed(
    exit_error, "the etcd cluster changed during the migration: " + change
                  + "; nothing was migrated.\nStop all writers and try again. Leases that expire "
                    "are changes too; to rule them out, stop etcd and migrate its data directory.");
}

void check_source_revision(const pb::ResponseHeader& header, const etcd::import_report& imported) {
  if (header.revision() != imported.revision)
    fail_source_changed("its revision went from " + std::to_string(imported.revision) + " to "
                        + std::to_string(header.revision()));
}

/// The sum of the hashes of the encoded key-value pairs that exist at the file's revision.
std::size_t sum_of_file_keys(const std::string& path, const etcd::import_report& imported,
                             restore_progress& shown) {
  // Each pass takes one share of the keys, which bounds the memory at about 200 MB.
  constexpr std::uint64_t max_keys_per_pass = 4'000'000;
  const auto passes = (imported.keys + imported.changes) / max_keys_per_pass + 1;
  const std::hash<std::string_view> hash;
  const etcd::bbolt_reader file{path};
  std::size_t sum = 0;
  for (std::uint64_t pass = 0; pass < passes; ++pass) {
    std::unordered_map<std::size_t, std::size_t> newest;
    for (auto records = file.open(etcd::bucket::key); records.next();) {
      shown.update("compared", records.bytes_read(), file.bytes());
      const auto at = etcd::decode_revision(records.key());
      const auto pair = etcd::decode_key_value(records.value());
      // A restore with --bump-revision leaves a record without a key.
      if (!at || !pair || pair->key.empty() || hash(pair->key) % passes != pass)
        continue;
      if (at->deletion)
        newest.erase(hash(pair->key));
      else
        newest[hash(pair->key)] = hash(records.value());
    }
    for (const auto& [key, pair] : newest)
      sum += pair;
  }
  shown.hide();
  return sum;
}

/// The same sum, from a member's ranges.
std::size_t sum_of_member_keys(context& it, client& member, std::int64_t revision) {
  auto everything = range_of_prefix("");
  everything.revision = revision;
  range_pages pages{member, everything};
  progress shown(it, "keys compared");
  std::size_t sum = 0;
  std::int64_t done = 0;
  for (pb::RangeResponse page; pages.next(page);) {
    for (const auto& pair : page.kvs())
      sum += std::hash<std::string_view>{}(pair.SerializeAsString());
    done += page.kvs_size();
    shown.update(done, pages.count());
  }
  return sum;
}

/// Returns 0 if the member's client port does not serve that metric.
std::uint64_t auth_revision_metric(const client_options& member) try {
  const auto page =
    fetch_page(member.addresses().at(0), member.credentials, member.command_timeout);
  return static_cast<std::uint64_t>(metric_value(page, "etcd_debugging_auth_revision").value_or(0));
} catch (const std::runtime_error&) {
  return 0;
}

/// Returns whether the member serves keys of the v2 API, or guards them with a login.
bool serves_v2_keys(const client_options& member) try {
  constexpr int unauthorized = 401;
  const auto page = fetch_page(member.addresses().at(0), member.credentials, member.command_timeout,
                               "GET /v2/keys/");
  return page.contains(R"("nodes":[)") || http_status(page) == unauthorized;
} catch (const std::runtime_error&) {
  // The port serves only gRPC.
  return false;
}

/// Returns whether authentication is enabled, from the error of a login without a name.
bool checks_passwords(client& member) try {
  member.call(pb::AuthenticateRequest{});
  return true;
} catch (const call_failed& error) {
  if (error.cause == errc::auth_not_enabled)
    return false;
  if (error.cause == errc::auth_failed)
    return true;
  throw;
}

} // namespace

void refuse_v2_keys(const std::string& source) {
  throw command_failed(exit_error, source
                                     + " has keys of the v2 API, which cannot be migrated; copy "
                                       "them through that API, and pass --drop-v2");
}

running_source::running_source(context& it, restore_progress& shown,
                               std::filesystem::path scratch_near)
    : it_(it), shown_(shown), scratch_near_(std::move(scratch_near)),
      long_timeout_(it.flags().given("command-timeout") ? it.connection().command_timeout
                                                        : client::no_timeout) {
  std::uint64_t cluster = 0;
  for (const auto& endpoint : it.connection().endpoints) {
    const auto header = at_endpoint(
      endpoint, [&] { return catch_up(*members_.emplace_back(it.client_of({endpoint}))); });
    if (members_.size() > 1 && header.cluster_id() != cluster)
      throw command_failed(exit_error,
                           first_endpoint() + " and " + endpoint + " belong to different clusters");
    cluster = header.cluster_id();
    if (!it.flags().boolean("drop-v2") && serves_v2_keys(members_.back()->options()))
      refuse_v2_keys(endpoint);
  }
  require_usage(!members_.empty(), "--endpoints is empty");
}

const std::string& running_source::first_endpoint() const {
  return endpoint_of_member(*members_.front());
}

void running_source::download(const snapshot_sink& write) {
  auto& member = *members_.front();
  at_endpoint(first_endpoint(), [&] {
    // This also renews an expired token.
    catch_up(member);
    download_snapshot(it_, *member.open(rpc_method::maintenance_snapshot, long_timeout_), write,
                      /*troupe_format=*/true);
  });
}

void running_source::require_etcd(const std::string& path) const {
  if (!etcd::is_etcd_file(path))
    throw command_failed(exit_error, first_endpoint()
                                       + " is not etcd; to copy a Troupe cluster, use 'troupectl "
                                         "snapshot save' and 'troupectl snapshot restore'");
}

void running_source::compare(const std::string& path, const etcd::import_report& imported) {
  const auto file = etcd::hash_kv(path, imported.revision, shown_.for_etcd_file());
  shown_.hide();
  std::optional<std::size_t> file_keys;
  for (const auto& member : members_) {
    const auto& endpoint = endpoint_of_member(*member);
    const auto theirs = at_endpoint(endpoint, [&] {
      catch_up(*member);
      // Without a revision in the request, etcd never responds from its cache of older hashes.
      return member->call(pb::HashKVRequest{}, long_timeout_);
    });
    check_source_revision(theirs.header(), imported);
    // The hash depends on the compaction revision, and etcd's releases differ in what they hash at
    // that revision itself.
    const bool by_hash =
      theirs.compact_revision() == file.compacted && file.compacted < imported.revision;
    if (!by_hash && !file_keys)
      file_keys = sum_of_file_keys(path, imported, shown_);
    const auto member_keys = [&] { return sum_of_member_keys(it_, *member, imported.revision); };
    if (by_hash ? theirs.hash() != file.hash : at_endpoint(endpoint, member_keys) != file_keys)
      throw command_failed(
        exit_error, endpoint + " differs from the snapshot of " + first_endpoint() + " at revision "
                      + std::to_string(imported.revision)
                      + "; nothing was migrated.\nOne of them is corrupt. Find it with 'troupectl"
                      + connection_arguments(it_)
                      + " endpoint hashkv --cluster', and leave it out of --endpoints.");
    it_.out << "Compared with " << it_.for_out(endpoint) << ": "
            << (by_hash ? "the hash matches" : "the keys match") << '\n'
            << std::flush;
  }
}

std::string running_source::auth_change(const etcd::import_report& imported) {
  const auto auth = at_endpoint(
    first_endpoint(), [&] { return retry_during_outage([this] { return read_auth_state(); }); });
  // Enabling authentication does not change the auth revision.
  if (auth.enabled != imported.auth_enabled)
    return auth.enabled ? "authentication was enabled" : "authentication was disabled";
  if (auth.revision != imported.auth_revision)
    return "its auth revision went from " + std::to_string(imported.auth_revision) + " to "
           + std::to_string(auth.revision);
  return {};
}

void running_source::check_unchanged(const etcd::import_report& imported) {
  if (const auto change = auth_change(imported); !change.empty())
    fail_source_changed(change);
  auto& member = *members_.front();
  const auto listed = at_endpoint(first_endpoint(), [&] {
    check_source_revision(catch_up(member), imported);
    return member.call(pb::LeaseLeasesRequest{});
  });
  std::vector<std::uint64_t> leases;
  leases.reserve(listed.leases().size());
  for (const auto& lease : listed.leases())
    leases.push_back(static_cast<std::uint64_t>(lease.id()));
  std::ranges::sort(leases);
  if (!std::ranges::equal(leases, imported.leases, {}, {},
                          [](auto id) { return static_cast<std::uint64_t>(id.value); }))
    fail_source_changed("leases were granted, were revoked or expired");
}

void running_source::cancel() {
  for (const auto& member : members_)
    member->cancel();
}

running_source::auth_state running_source::read_auth_state() {
  try {
    const auto status = members_.front()->call(pb::AuthStatusRequest{});
    return {.enabled = status.enabled(), .revision = status.authrevision()};
  } catch (const call_failed& error) {
    if (error.status != static_cast<int>(grpc_code::unimplemented))
      throw;
  }
  // etcd 3.4 has no AuthStatus.
  auto& member = *members_.front();
  catch_up(member);
  if (const auto revision = auth_revision_metric(member.options()); revision > 0)
    return {.enabled = checks_passwords(member), .revision = revision};
  it_.err << "Warning: " << it_.for_err(first_endpoint())
          << " has no auth revision in /metrics, so each check of it downloads a snapshot\n";
  return download_auth_state();
}

running_source::auth_state running_source::download_auth_state() {
  auto second = temporary_file::unnamed(scratch_near_);
  download([&](std::string_view bytes) { second.write(bytes); });
  const etcd::bbolt_reader file{second.path()};
  auth_state state;
  for (auto records = file.open(etcd::bucket::auth); records.next();) {
    if (records.key() == etcd::auth_enabled_key)
      state.enabled = records.value() == "\1";
    else if (records.key() == etcd::auth_revision_key)
      state.revision = etcd::decode_number(records.value()).value_or(0);
  }
  return state;
}

} // namespace troupe::ctl
