// The part of session_core that keeps a stream's watches within its user's permissions.

#include "actors/auth/audit_log.hpp"
#include "actors/watch/session/session_core.hpp"

#include <utility>

namespace troupe::watch {

const char* cancel_reason_of(errc denial) {
  switch (denial) {
  case errc::invalid_auth_token:
    return "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
  case errc::auth_old_revision:
    return "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old";
  case errc::user_empty:
    return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
  case range_not_served:
    return "relay: the watch range is outside the prefixes that this relay serves";
  default:
    return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  }
}

const char* session_core::authorize(const caller_ptr& sender, const mvcc::key_range& keys,
                                    session_output& out) {
  const auto current = limits_.auth->get();
  const auto error = current->check_range(caller_of(sender), auth::access::read, keys);
  if (error != errc::none) {
    auth::audit_denial("Watch", caller_of(sender), error);
    return cancel_reason_of(error);
  }
  // While auth is off a token is not checked, so it must not keep a watch open once auth is on.
  const bool has_token = caller_of(sender).proven_by == caller::proof::simple_token
                         || caller_of(sender).proven_by == caller::proof::jwt;
  user_ = has_token && !current->enabled ? nullptr : sender;
  // `checked_` must refer to the state that permits the new watch.
  cancel_forbidden(*current, out);
  return nullptr;
}

void session_core::check_permissions(session_output& out) {
  const auto current = limits_.auth->get();
  if (!relay_auth_ || relay_auth_ == current)
    return cancel_forbidden(*current, out);
  out.answers.add(refuse_with(call_, errc::unhealthy, "users or roles may have changed"));
  end(out);
}

void session_core::cancel_forbidden(const auth::auth_state& current, session_output& out) {
  const auto& sender = caller_of(user_);
  const auto& granted = current.permissions_of(sender);
  if (checked_ && checked_->granted.get() == &granted)
    return;
  checked_ = nullptr;
  if (granted.unrestricted)
    return;
  if (const auto* found = current.users.find(sender.user))
    checked_ = *found;

  std::vector<std::int64_t> forbidden;
  for (const auto& [id, open] : watches_) {
    const auto keys =
      open.slot < ranges_.size() ? ranges_[open.slot].unpack().keys : mvcc::key_range{};
    if (!granted.allow(auth::access::read, keys))
      forbidden.push_back(id);
  }
  if (forbidden.empty())
    return;
  const auto error = sender.user.empty() ? errc::user_empty : errc::permission_denied;
  auth::audit_denial("Watch", sender, error);
  // The response that says `created` must come first.
  enroll_collected(out);
  for (const auto id : forbidden)
    forget(id, out, true, cancel_reason_of(error));
  resume_some(out);
}

} // namespace troupe::watch
