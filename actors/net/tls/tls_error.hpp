#pragma once

#include <stdexcept>
#include <string>

namespace troupe::tls {

/// A TLS file or setting that cannot be used. The text is for the operator.
class tls_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Empties this thread's OpenSSL error queue and returns its reasons, oldest first.
std::string take_errors();

/// Throws a `tls_error` with `what`, followed by OpenSSL's reasons.
[[noreturn]] void throw_error(const std::string& what);

} // namespace troupe::tls
