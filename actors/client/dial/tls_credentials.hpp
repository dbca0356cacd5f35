#pragma once

#include "actors/net/tls/client_context.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::dial {

/// The TLS flags of a client. The paths name PEM files and may be empty.
struct tls_flags {
  std::string ca;
  std::string certificate;
  std::string key;
  bool skip_verify = false;
  /// Precedes "cacert", "cert" and "key" in error messages.
  std::string prefix = "--";
  /// If not empty, servers need a certificate for this name instead of one for their host.
  std::string server_name = {};

  /// Returns whether any flag is set. Endpoints without a scheme then use TLS.
  bool any() const {
    return !ca.empty() || !certificate.empty() || !key.empty() || skip_verify
           || !server_name.empty();
  }
};

/// A file named by a TLS flag cannot be read or used.
struct bad_tls_file : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The validated content of a client's TLS files. Thread-safe.
class tls_credentials {
public:
  /// @throws bad_tls_file
  explicit tls_credentials(tls_flags flags);

  const tls_flags& flags() const {
    return flags_;
  }

  /// Returns the context for a new connection. It trusts the CAs of the flag, or else the system's.
  /// Reads the files again if one has changed. While they are unusable, for example halfway through
  /// a renewal, it logs a warning and returns the previous context.
  tls::client_context context() const;

  /// By file, "certificate" or "ca": the earliest expiry as a Unix time.
  using expiry_times = std::map<std::string_view, std::int64_t>;

  /// Returns those of the current `context`.
  expiry_times expiries() const;

  /// Returns a line for each PEM block that the constructor skipped.
  const std::vector<std::string>& warnings() const {
    return warnings_;
  }

private:
  tls_flags flags_;
  std::vector<std::string> warnings_;
  mutable std::mutex mutex_; // guards the members below
  /// Identifies the versions of the files from which `context_` was made.
  mutable std::vector<std::int64_t> file_versions_;
  mutable expiry_times expiries_;
  mutable tls::client_context context_;
};

/// Reads the files and logs their warnings. @throws bad_tls_file
std::shared_ptr<const tls_credentials> load_credentials(tls_flags flags);

} // namespace troupe::dial
