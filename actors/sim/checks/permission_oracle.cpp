#include "actors/sim/checks/permission_oracle.hpp"

#include "messages/command.hpp"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <iterator>
#include <set>
#include <string_view>

namespace troupe::sim {

namespace {

using authpb::Permission;

/// The key of field 1000, a length of 12, and 4 bytes of the value. Eight digits follow.
constexpr std::string_view tag_prefix = "\xc2\x3e\x0c"
                                        "tag:";
constexpr std::size_t tag_digits = 8;

struct account_model {
  void apply(const record::AuthCommand& change) {
    using command = record::AuthCommand;
    switch (change.request_case()) {
    case command::kEnable:
    case command::kDisable:
      enabled = change.has_enable();
      break;
    case command::kUserAdd:
      users.try_emplace(change.user_add().name());
      break;
    case command::kUserDelete:
      users.erase(change.user_delete().name());
      break;
    case command::kRoleAdd:
      roles.try_emplace(change.role_add().name());
      break;
    case command::kRoleDelete:
      roles.erase(change.role_delete().role());
      for (auto& [name, held] : users)
        held.erase(change.role_delete().role());
      break;
    case command::kUserGrantRole:
      if (const auto& grant = change.user_grant_role();
          users.contains(grant.user()) && roles.contains(grant.role()))
        users[grant.user()].insert(grant.role());
      break;
    case command::kUserRevokeRole:
      if (const auto& revoke = change.user_revoke_role(); users.contains(revoke.name()))
        users[revoke.name()].erase(revoke.role());
      break;
    case command::kRoleGrantPermission:
      if (const auto& grant = change.role_grant_permission(); roles.contains(grant.name()))
        roles[grant.name()][grant.perm().key()] = grant.perm();
      break;
    case command::kRoleRevokePermission:
      if (const auto& revoke = change.role_revoke_permission(); roles.contains(revoke.role()))
        roles[revoke.role()].erase(revoke.key());
      break;
    default:
      break;
    }
  }

  bool allows_key(const std::string& user, Permission::Type access, const std::string& key) const {
    const auto held = users.find(user);
    if (held == users.end())
      return false;
    for (const auto& role : held->second)
      for (const auto& [first, grant] : roles.at(role))
        if ((grant.permtype() == access || grant.permtype() == Permission::READWRITE)
            && (key == first || (key > first && key < grant.range_end())))
          return true;
    return false;
  }

  /// Ranges begin and end at single letters, so each letter and a key after it stand for all keys.
  bool allows_range(const std::string& user, Permission::Type access,
                    const kv_request& request) const {
    if (request.range_end.empty())
      return allows_key(user, access, request.key);
    for (auto letter = request.key.front(); letter < request.range_end.front(); ++letter)
      if (!allows_key(user, access, {letter}) || !allows_key(user, access, {letter, '!'}))
        return false;
    return true;
  }

  bool allows(const std::string& user, const kv_call& call) const {
    if (!enabled || user == "root")
      return true;
    const auto allowed = [&](const kv_request& request) {
      const bool writes = request.kind != kv_request::type::range;
      return (!writes || allows_range(user, Permission::WRITE, request))
             && ((writes && !request.prev_kv) || allows_range(user, Permission::READ, request));
    };
    const auto readable = [&](const kv_compare& compare) {
      return allows_key(user, Permission::READ, compare.key);
    };
    return std::ranges::all_of(call.compares, readable)
           && std::ranges::all_of(call.success, allowed)
           && std::ranges::all_of(call.failure, allowed);
  }

  bool enabled = false;
  /// The roles of each user.
  std::map<std::string, std::set<std::string>> users;
  /// The permissions of each role, by key.
  std::map<std::string, std::map<std::string, Permission>> roles;
};

/// The accounts from each log index on at which they changed, and from index 0.
using account_history = std::map<log_index, account_model>;

/// Returns whether `allows` is `wanted` for the call at any index in [first, last].
bool is_ever(bool wanted, const account_history& accounts, log_index first, log_index last,
             const std::string& user, const kv_call& call) {
  return std::any_of(std::prev(accounts.upper_bound(first)),
                     accounts.upper_bound(std::max(first, last)),
                     [&](const auto& each) { return each.second.allows(user, call) == wanted; });
}

} // namespace

bool permission_oracle::is_committed(const record::AuthCommand& change) const {
  return std::ranges::any_of(changes_, [bytes = change.SerializeAsString()](const auto& each) {
    return each.second.SerializeAsString() == bytes;
  });
}

std::string permission_oracle::invoked(const operation& call, const std::string& user,
                                       log_index oldest) {
  const auto number = requests_.size();
  calls_[{call.client, call.invoked}] = number;
  requests_.push_back({call, user, oldest});
  return fmt::format("{}{:0{}}", tag_prefix, number, tag_digits);
}

void permission_oracle::returned(const operation& call, errc error, log_index newest) {
  auto& known = requests_.at(calls_.at({call.client, call.invoked}));
  known.error = error;
  known.newest = newest;
}

void permission_oracle::committed(const entry& what) {
  auto decoded = decode_command(what.payload);
  if (what.kind != entry_kind::command || !decoded)
    return;
  apply::unwrap(*decoded);
  const std::string body{decoded->body.view()};
  if (decoded->kind == command_kind::auth) {
    if (auto change = apply::parse<record::AuthCommand>(*decoded); !change.has_login())
      changes_[what.id.index] = std::move(change);
  } else if (const auto at = body.find(tag_prefix); at != std::string::npos) {
    requests_.at(std::stoul(body.substr(at + tag_prefix.size(), tag_digits))).index = what.id.index;
  }
}

permission_oracle::verdict permission_oracle::judge(std::vector<operation>& operations) const {
  account_history accounts{{log_index{}, {}}};
  for (const auto& [index, change] : changes_) {
    auto next = accounts.rbegin()->second;
    next.apply(change);
    accounts[index] = std::move(next);
  }

  verdict result{.changes = changes_.size()};
  std::set<std::pair<std::string, history_time>> forbidden;
  for (const auto& [id, number] : calls_) {
    const auto& each = requests_[number];
    const auto is_ever_judged = [&](bool wanted) {
      return is_ever(wanted, accounts, each.index.value_or(each.oldest),
                     each.index.value_or(each.newest), each.user, each.call.call);
    };
    const bool allowed = is_ever_judged(true);
    const bool denied = each.error == errc::permission_denied;
    result.denials += denied ? 1 : 0;
    if (each.index && !allowed)
      forbidden.insert(id);
    const bool wrong = allowed ? denied && !is_ever_judged(false) : each.error == errc::none;
    if (wrong && result.violation.empty())
      result.violation =
        fmt::format("the call of client {} as user '{}', invoked at {} ns on {}, {} permission",
                    each.call.client, each.user, each.call.invoked, each.call.member,
                    allowed ? "is denied despite its" : "succeeds without");
  }
  result.forbidden_entries = forbidden.size();
  std::erase_if(operations, [&](const operation& each) {
    return !each.result && forbidden.contains({each.client, each.invoked});
  });
  return result;
}

} // namespace troupe::sim
