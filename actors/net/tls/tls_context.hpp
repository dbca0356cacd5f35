#pragma once

#include "actors/net/tls/tls_error.hpp"
#include "actors/net/tls/tls_session.hpp"
#include "actors/runtime/tls/tls_options.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::tls {

/// The port that a context serves. The client port offers HTTP/2 and HTTP/1.1 through ALPN.
enum class port : std::uint8_t { peer, client };

/// "peer" or "client".
std::string_view name_of(port which);

/// The certificate that expires first among those loaded from one file.
struct certificate_expiry {
  /// "certificate", "client_certificate" or "ca".
  std::string_view kind;
  std::filesystem::path file;
  std::string subject;
  std::int64_t unix_seconds = 0;
  /// See `tls_options::self_signed`.
  bool is_self_signed = false;
};

struct check_result {
  /// Each of these would stop the start.
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
};

/// Lists the problems of a port's files and settings, without logging or writing. Does not read a
/// self-signed key pair.
check_result check(const tls_options& options, port which);

/// The certificates and settings of all TLS connections of a port. There is no session resumption
/// and no renegotiation, so every connection is verified against the current files. Thread-safe.
///
/// Changed files are reloaded before the next handshake; open connections are not affected. The key
/// pair, the client key pair, the CA bundle and the CRL each keep their last good version, so one
/// bad file does not block an update of the others.
class tls_context {
public:
  /// @throws tls_error naming the file or setting that cannot be used.
  explicit tls_context(tls_options options, port which = port::peer);
  ~tls_context();

  /// Whether who connects has to come from where its certificate is for.
  bool wants_clients_at_home() const;

  /// Starts the server side of a connection. The socket stays the caller's. @throws tls_error
  session accept(int descriptor);

  /// The same over `transport`, which it takes over.
  session accept(BIO* transport);

  /// Starts the client side. The server's certificate must be valid for `host`, a name or an IP
  /// address, unless that is empty. Without a CA file the system's CAs are trusted.
  /// @throws tls_error
  session connect(int descriptor, const std::string& host);

  /// To be called about once a second. Reloads changed files and logs the result once per change.
  /// Warns every `warning_interval` of certificates that expire within `warning_period`.
  void maintain(std::chrono::system_clock::time_point now = std::chrono::system_clock::now());

  static constexpr std::chrono::days warning_period{30};
  static constexpr std::chrono::hours warning_interval{1};

  /// Reloads after the initial load.
  struct reload_counts {
    std::uint64_t loaded = 0;
    std::uint64_t refused = 0;
    /// A file is invalid now, and its last good version is in use.
    bool failing = false;
  };

  reload_counts reloads() const;

  std::vector<certificate_expiry> expiries() const;

  /// The port counts the incoming handshakes that fail, because only it sees timeouts.
  void count_failed_handshake();
  std::uint64_t failed_handshakes() const;

private:
  struct parts;

  std::unique_ptr<parts> parts_;
};

} // namespace troupe::tls
