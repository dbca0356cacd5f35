#include "storage/auth/auth_state.hpp"

#include "messages/proto/auth.pb.h"

#include <algorithm>
#include <utility>

namespace troupe::auth {

namespace {

/// The length keeps the keys of different roles apart, whatever the names are.
std::string holder_prefix(const std::string& role) {
  return std::to_string(role.size()) + ':' + role;
}

range_union::shared_set ranges_with(authpb::Permission::Type wanted,
                                    const std::vector<grant>& grants) {
  std::vector<mvcc::key_range> ranges;
  for (const auto& [type, key, range_end] : grants)
    if (type == wanted || type == authpb::Permission::READWRITE)
      ranges.push_back(mvcc::key_range::of(key, range_end));
  return std::make_shared<const range_set>(std::move(ranges));
}

} // namespace

range_union::shared_set permissions::readable_keys() const {
  return unrestricted ? std::make_shared<range_set>(std::vector<mvcc::key_range>(1))
                      : readable.as_set();
}

errc auth_state::check_identity(const caller& sender) const {
  if (is_exempt(sender))
    return errc::none;
  switch (sender.proven_by) {
  case caller::proof::none:
    return errc::user_empty;
  case caller::proof::certificate:
    return errc::none;
  case caller::proof::simple_token:
    return find_user(sender.user) == nullptr || is_superseded(sender.user, sender.token_revision)
             ? errc::invalid_auth_token
             : errc::none;
  case caller::proof::jwt:
    if (sender.user.empty() || sender.token_revision == 0)
      return errc::user_empty;
    return is_superseded(sender.user, sender.token_revision) ? errc::auth_old_revision : errc::none;
  default:
    return errc::invalid_auth_token;
  }
}

errc auth_state::check_root(const caller& sender) const {
  if (const auto error = check_identity(sender); error != errc::none)
    return error;
  if (permissions_of(sender).unrestricted)
    return errc::none;
  return find_user(sender.user) == nullptr ? errc::user_not_found : errc::permission_denied;
}

errc auth_state::check_v2(const caller& sender) const {
  const auto error = check_root(sender);
  const bool has_role = error == errc::permission_denied
                        && std::ranges::binary_search(find_user(sender.user)->roles, v2_role);
  return has_role ? errc::none : error;
}

errc auth_state::check_key_caller(const caller& sender) const {
  if (const auto error = check_identity(sender); error != errc::none || is_exempt(sender))
    return error;
  if (sender.proven_by == caller::proof::jwt && sender.token_revision < revision)
    return errc::auth_old_revision;
  return errc::none;
}

errc auth_state::check_range(const caller& sender, access wanted,
                             const mvcc::key_range& range) const {
  if (const auto error = check_key_caller(sender); error != errc::none)
    return error;
  return permissions_of(sender).allow(wanted, range) ? errc::none : errc::permission_denied;
}

const permissions& auth_state::permissions_of(const caller& sender) const {
  static const permissions all{.unrestricted = true};
  static const permissions nothing;
  if (is_exempt(sender))
    return all;
  const bool named =
    sender.proven_by != caller::proof::none && sender.proven_by != caller::proof::invalid_token;
  const auto* found = named ? find_user(sender.user) : nullptr;
  return found == nullptr ? nothing : *found->granted;
}

const user* auth_state::find_user(std::string_view name) const {
  const auto* found = users.find(name);
  return found == nullptr ? nullptr : found->get();
}

const std::vector<grant>* auth_state::find_role(std::string_view name) const {
  const auto* found = roles.find(name);
  return found == nullptr ? nullptr : found->get();
}

std::vector<std::string> auth_state::holders_of(const std::string& role) const {
  const auto prefix = holder_prefix(role);
  std::vector<std::string> names;
  holders_.visit(prefix, [&](const std::string& key, std::monostate) {
    names.push_back(key.substr(prefix.size()));
  });
  return names;
}

std::vector<std::string> auth_state::roles_with_conflicting_grants() const {
  std::vector<std::string> result;
  roles.visit("", [&](const std::string& name, const auto& grants) {
    std::map<std::pair<std::string_view, std::string_view>, int> types;
    if (result.size() < 10 && std::ranges::any_of(*grants, [&](const grant& one) {
          return types.try_emplace({one.key, one.range_end}, one.type).first->second != one.type;
        }))
      result.push_back(name);
  });
  return result;
}

bool auth_state::is_superseded(std::string_view name, std::uint64_t issued) const {
  const auto* found = find_user(name);
  return issued < disabled_revision || (found != nullptr && issued < found->password_revision);
}

std::shared_ptr<const permissions>
auth_state::grants_of(const std::vector<std::string>& held) const {
  std::vector<range_union::shared_set> readable;
  std::vector<range_union::shared_set> writable;
  for (const auto& name : held)
    if (const auto* ranges = role_ranges_.find(name)) {
      readable.push_back(ranges->first);
      writable.push_back(ranges->second);
    }
  return std::make_shared<const permissions>(
    permissions{.unrestricted = std::ranges::binary_search(held, root_role),
                .readable = range_union{readable},
                .writable = range_union{writable}});
}

void auth_state::set_user(const std::string& name, user value) {
  const auto* old = find_user(name);
  const auto before = old != nullptr ? old->roles : std::vector<std::string>{};
  for (const auto& role : before)
    if (!std::ranges::binary_search(value.roles, role))
      holders_.erase(holder_prefix(role) + name);
  for (const auto& role : value.roles)
    if (!std::ranges::binary_search(before, role))
      holders_.set(holder_prefix(role) + name, {});
  value.granted =
    last_set_ && last_set_->roles == value.roles ? last_set_->granted : grants_of(value.roles);
  last_set_ = std::make_shared<const user>(std::move(value));
  users.set(name, last_set_);
}

void auth_state::erase_user(const std::string& name) {
  for (const auto& role : find_user(name)->roles)
    holders_.erase(holder_prefix(role) + name);
  users.erase(name);
  last_set_.reset();
}

void auth_state::set_role(const std::string& name, std::vector<grant> grants) {
  role_ranges_.set(name, {ranges_with(authpb::Permission::READ, grants),
                          ranges_with(authpb::Permission::WRITE, grants)});
  roles.set(name, std::make_shared<const std::vector<grant>>(std::move(grants)));
  last_set_.reset();
  for (const auto& holder : holders_of(name))
    set_user(holder, *find_user(holder));
}

void auth_state::erase_role(const std::string& name) {
  roles.erase(name);
  role_ranges_.erase(name);
  last_set_.reset();
}

} // namespace troupe::auth
