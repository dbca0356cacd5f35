#pragma once

#include "messages/membership.hpp"
#include "messages/proto/record.pb.h"
#include "messages/proto/rpc.pb.h"
#include "messages/raft.hpp"
#include "storage/mvcc/store.hpp"

#include <map>
#include <optional>
#include <string_view>

namespace troupe::apply {

/// Makes a configuration entry the configuration of the state, in the open batch of the store: as a
/// whole (`configuration` in family `meta`), and a record for each of its members, for those who
/// list them. What a member published of itself stays. @returns who was none before; the first of
/// several.
std::optional<member_id> apply_configuration(mvcc::store& store, const entry& what);

/// Recomputes the hash of the records without the configuration and the member records, in which
/// founders may have given their peers different names. Later writes to those are hashed as usual.
void rehash_without_membership(mvcc::store& store);

/// The configuration as of the applied entries; without members if none was applied yet.
/// @param cluster whose store it is.
configuration stored_configuration(const mvcc::store& store, cluster_id cluster);

/// The newest run in which each member has published itself; of some, nothing is known.
std::map<member_id, member_run> known_runs(const mvcc::store& store);

/// Notes the name, client URLs and run that a member publishes of itself; of a member that
/// was removed, nothing.
void apply_publication(mvcc::store& store, const record::PublishMember& published);

/// The applied configuration, and what its members published.
members_applied applied_members(const mvcc::store& store, cluster_id cluster);

/// A stored member record as clients see it. @throws invariant_error if the bytes are none.
void show_member(std::string_view bytes, etcdserverpb::Member& member);

/// Every member, in the order of their ids.
void show_members(const mvcc::store& store,
                  google::protobuf::RepeatedPtrField<etcdserverpb::Member>& members);

} // namespace troupe::apply
