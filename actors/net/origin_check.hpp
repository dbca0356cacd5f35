#pragma once

#include "actors/net/socket.hpp"
#include "actors/net/tls/tls_session.hpp"
#include "messages/clock.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::peer {

/// What names and addresses lead to. Either may block for as long as it likes, and returns nothing
/// if there is nothing.
struct name_service {
  std::function<std::vector<std::string>(const std::string& address)> names_of;
  std::function<std::vector<std::string>(const std::string& name)> addresses_of;
  /// Optional. Asked only if no result of `names_of` matches, because it may need another query.
  std::function<std::vector<std::string>(const std::string& address, const std::string& first)>
    more_names_of = {};
};

/// The system's own.
name_service system_names();

/// Whether the certificate says by itself that it is of whoever is at `address`: it names this
/// address, or nobody at all.
bool names_address(const tls::certificate_names& names, const std::string& address);

/// Whether a certificate may be shown by whoever calls from `address`, as etcd judges it: it names
/// the address, or a host that the address leads to or that leads to the address. `*.a` stands for
/// every host below `a`, but leads to no address.
bool belongs_to(const tls::certificate_names& names, const std::string& address,
                const name_service& system);

/// Finds that out in a thread of its own; one that is late goes on beside those who have given up.
class origin_check {
public:
  /// @throws std::system_error if there is no thread or descriptor for it.
  origin_check(tls::certificate_names names, std::string address, name_service system);

  /// Readable once it is over.
  int descriptor() const;

  /// Nothing while it is not over.
  std::optional<bool> result() const;

private:
  struct shared_state;

  std::shared_ptr<shared_state> state_;
};

/// The checks that are under way, and for a while those that came out well. Where names take longer
/// than anybody waits, whoever calls again finds the answer to its last call.
class origin_checks {
public:
  explicit origin_checks(name_service system) : system_(std::move(system)) {}

  /// @throws std::system_error as `origin_check`.
  origin_check of(const tls::certificate_names& names, const std::string& address, time_point now);

private:
  struct known {
    tls::certificate_names names;
    std::string address;
    time_point since;
    origin_check check;
  };

  name_service system_;
  std::deque<known> known_;
};

} // namespace troupe::peer
