#include "actors/net/tls/tls_error.hpp"

#include <openssl/err.h>
#include <system_error>

namespace troupe::tls {

std::string take_errors() {
  std::string result;
  while (const auto code = ERR_get_error()) {
    std::string reason;
    if (ERR_SYSTEM_ERROR(code))
      reason = std::generic_category().message(ERR_GET_REASON(code));
    else if (const char* text = ERR_reason_error_string(code))
      reason = text;
    else
      reason = "OpenSSL error " + std::to_string(code);
    // Reasons such as "PEM lib" only name the layer that reported the previous one.
    if (result.empty())
      result = reason;
    else if (!reason.ends_with(" lib"))
      result += "; " + reason;
  }
  return result;
}

void throw_error(const std::string& what) {
  const auto why = take_errors();
  throw tls_error{why.empty() ? what : what + ": " + why};
}

} // namespace troupe::tls
