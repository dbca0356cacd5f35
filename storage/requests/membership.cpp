#include "storage/requests/membership.hpp"

#include "messages/ensure.hpp"
#include "messages/feature_commands.hpp"

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <set>
#include <string>

namespace troupe::apply {

namespace {

constexpr std::string_view configuration_key = "configuration";

/// Big-endian, so that members come in the order of their ids.
std::string key_of(std::uint64_t member) {
  std::string key(8, '\0');
  boost::endian::store_big_u64(reinterpret_cast<unsigned char*>(key.data()), member);
  return key;
}

std::optional<record::MemberRecord> stored_member(const mvcc::store& store,
                                                  const std::string& key) {
  std::string bytes;
  if (!store.get(storage::family::member, key, bytes))
    return std::nullopt;
  record::MemberRecord member;
  ensure(member.ParseFromString(bytes), "a stored member record is well formed");
  return member;
}

} // namespace

std::optional<member_id> apply_configuration(mvcc::store& store, const entry& what) {
  record::InitialMembership configuration;
  auto bytes = what.payload.view();
  ensure(configuration.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())),
         "a configuration entry is well formed");
  store.put(storage::family::meta, configuration_key, bytes);
  std::set<std::string> gone;
  store.visit(storage::family::member, {}, std::nullopt,
              [&](std::string_view key, std::string_view) {
                gone.emplace(key);
                return true;
              });
  const bool is_first = gone.empty();
  const bool is_rehashed = store.feature_level() >= records_rehash_level;
  // Who leaves with the joint configuration is still one.
  for (const auto& member : configuration.outgoing())
    gone.erase(key_of(member.id()));
  std::optional<member_id> added;
  for (auto& member : *configuration.mutable_members()) {
    auto key = key_of(member.id());
    if (gone.erase(key) == 0 && !added)
      added = member_id{member.id()};
    if (auto published = stored_member(store, key)) {
      *member.mutable_client_urls() = published->client_urls();
      // Until a founder publishes its name, each member has the one from its own flags.
      const bool has_published = published->boot() != 0 || !published->client_urls().empty();
      if (!published->name().empty() && (has_published || !is_rehashed))
        member.set_name(published->name());
      member.set_boot(published->boot());
      member.set_incarnation(published->incarnation());
    }
    store.put(storage::family::member, key, member.SerializeAsString());
  }
  for (const auto& key : gone)
    store.erase(storage::family::member, key);
  // A restored state keeps its feature level, so no later entry raises it.
  if (is_first && is_rehashed)
    rehash_without_membership(store);
  return added;
}

void rehash_without_membership(mvcc::store& store) {
  store.rehash_records([](storage::family where, std::string_view key) {
    return where != storage::family::member
           && (where != storage::family::meta || key != configuration_key);
  });
}

configuration stored_configuration(const mvcc::store& store, cluster_id cluster) {
  std::string bytes;
  if (store.get(storage::family::meta, configuration_key, bytes)) {
    auto stored = decode_configuration(blob{std::move(bytes)});
    ensure(stored.has_value(), "a stored configuration is well formed");
    return *stored;
  }
  // Of a store in which only the members are recorded.
  configuration result{.cluster = cluster, .members = {}, .outgoing = {}, .removed = {}};
  store.visit(storage::family::member, {}, std::nullopt, [&](auto, std::string_view value) {
    record::MemberRecord member;
    ensure(member.ParseFromArray(value.data(), static_cast<int>(value.size())),
           "a stored member record is well formed");
    result.members[{member.id()}] = {
      .is_learner = member.is_learner(),
      .peer_urls = {member.peer_urls().begin(), member.peer_urls().end()},
      .name = member.name(),
      .awaits_vote = member.awaits_vote()};
    return true;
  });
  return result;
}

std::map<member_id, member_run> known_runs(const mvcc::store& store) {
  std::map<member_id, member_run> result;
  store.visit(storage::family::member, {}, std::nullopt, [&](auto, std::string_view value) {
    record::MemberRecord member;
    ensure(member.ParseFromArray(value.data(), static_cast<int>(value.size())),
           "a stored member record is well formed");
    if (member.boot() != 0)
      result[{member.id()}] = {{member.boot()}, member.incarnation()};
    return true;
  });
  return result;
}

void apply_publication(mvcc::store& store, const record::PublishMember& published) {
  auto key = key_of(published.member_id());
  auto member = stored_member(store, key);
  if (!member)
    return;
  member->set_name(published.name());
  *member->mutable_client_urls() = published.client_urls();
  if (published.boot() >= member->boot()) {
    member->set_boot(published.boot());
    member->set_incarnation(published.incarnation());
  }
  store.put(storage::family::member, key, member->SerializeAsString());
}

members_applied applied_members(const mvcc::store& store, cluster_id cluster) {
  members_applied result{.now = stored_configuration(store, cluster), .published = {}};
  store.visit(storage::family::member, {}, std::nullopt, [&](auto, std::string_view bytes) {
    etcdserverpb::Member member;
    show_member(bytes, member);
    // Every member has a client port.
    if (!member.clienturls().empty())
      result.published[{member.id()}] = {
        .name = member.name(),
        .client_urls = {member.clienturls().begin(), member.clienturls().end()}};
    return true;
  });
  for (const auto& [id, run] : known_runs(store))
    if (auto known = result.published.find(id); known != result.published.end())
      known->second.run = run;
  return result;
}

void show_member(std::string_view bytes, etcdserverpb::Member& member) {
  record::MemberRecord stored;
  ensure(stored.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())),
         "a stored member record is well formed");
  member.set_id(stored.id());
  member.set_name(stored.name());
  *member.mutable_peerurls() = stored.peer_urls();
  *member.mutable_clienturls() = stored.client_urls();
  // Whoever added it asked for a voter.
  member.set_islearner(stored.is_learner() && !stored.awaits_vote());
}

void show_members(const mvcc::store& store,
                  google::protobuf::RepeatedPtrField<etcdserverpb::Member>& members) {
  store.visit(storage::family::member, {}, std::nullopt, [&](auto, std::string_view bytes) {
    show_member(bytes, *members.Add());
    return true;
  });
}

} // namespace troupe::apply
