#include "apps/troupe-bench/transport/login.hpp"

#include "actors/grpc/status_table.hpp"
#include "apps/troupe-bench/transport/wire.hpp"

#include <utility>

namespace troupe::bench {

login::login(std::string user, std::string password)
    : user_{std::move(user)}, password_{std::move(password)} {}

void login::renew(connection& over, std::uint64_t refused, std::function<void()> then) {
  if (refused != generation_ && waiting_.empty()) {
    then();
    return;
  }
  waiting_.push_back(std::move(then));
  if (waiting_.size() > 1)
    return;
  std::string request;
  encode_authenticate(user_, password_, request);
  over.open(rpc_method::auth_authenticate, request, true, *this);
}

void login::on_message(std::string_view message, instant) {
  token_ = decode_token(message);
}

void login::on_end(const stream_end& end, instant) {
  if (errc_of(end.message) == errc::auth_not_enabled)
    token_.clear();
  else if (!end.ok())
    throw run_failed("cannot log in with --user: " + describe(end));
  ++generation_;
  for (const auto& then : std::exchange(waiting_, {}))
    then();
}

} // namespace troupe::bench
