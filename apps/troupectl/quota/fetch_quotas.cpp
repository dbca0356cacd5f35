#include "apps/troupectl/quota/fetch_quotas.hpp"

#include <cstdint>
#include <thread>

namespace troupe::ctl {

troupepb::ListQuotasResponse fetch_quotas(client& server, std::chrono::seconds patience) try {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  for (std::int64_t wanted = 0;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
    troupepb::ListQuotasResponse all;
    server.call(rpc_method::keys_list_quotas, troupepb::ListQuotasRequest{}, all,
                server.options().command_timeout);
    if (wanted == 0)
      wanted = all.header().revision();
    if (all.quotas().empty() || all.revision() >= wanted
        || std::chrono::steady_clock::now() >= deadline)
      return all;
  }
} catch (const call_failed& error) {
  const auto code = static_cast<grpc_code>(error.status);
  if (code != grpc_code::unimplemented && code != grpc_code::permission_denied)
    throw;
  return {};
}

} // namespace troupe::ctl
