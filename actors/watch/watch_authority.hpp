#pragma once

#include "messages/errc.hpp"
#include "messages/subscription.hpp"
#include "storage/mvcc/key_range.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::watch {

/// The verdict on a range that is outside the prefixes of a relay.
inline constexpr errc range_not_served = errc::unimplemented;

/// A decision of a `watch_authority` about one stream or subscription.
struct access_update {
  enum class what : std::uint8_t {
    /// The response to `access_holder::request`, in `verdicts`.
    decided,
    /// The watches on `ranges`, or all watches if it is empty, must be canceled with `error`.
    revoked,
    /// The last update: the login failed with `error`, or the permissions cannot be checked any
    /// more. In the second case, clients retry after the gRPC status of `error`.
    ended,
  };

  what kind = what::decided;
  /// One for each requested range: none, permission_denied, user_empty, invalid_auth_token,
  /// auth_old_revision or `range_not_served`.
  std::vector<errc> verdicts = {};
  std::vector<mvcc::key_range> ranges = {};
  errc error = errc::none;
  /// With `ended`: null, or a static text for the client.
  const char* detail = nullptr;
};

/// The permissions of one stream or subscription. Destroying it releases all of them, and no update
/// follows.
class access_holder {
public:
  virtual ~access_holder() = default;

  /// Asks for permission to watch ranges, none of which is empty. The previous request must have
  /// been decided.
  virtual void request(std::vector<mvcc::key_range> ranges) = 0;

  /// Gives up one granted request for each of `ranges`. Revoked ones must be released too.
  virtual void release(std::vector<mvcc::key_range> ranges) = 0;
};

/// Decides asynchronously who may watch what, in place of a member's own auth state. Thread-safe.
class watch_authority {
public:
  /// Called on the authority's thread, in order. It must not block or destroy the holder.
  using listener = std::function<void(access_update)>;

  virtual ~watch_authority() = default;

  /// Empty credentials stand for an anonymous caller.
  virtual std::unique_ptr<access_holder> open(credentials_v1 credentials, listener on_update) = 0;
};

} // namespace troupe::watch
