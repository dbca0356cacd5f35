#pragma once

#include "actors/net/dialer.hpp"
#include "actors/peer/acceptor.hpp"
#include "test/support/deadlines.hpp"

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace troupe::peer {

/// A door on the loopback; who gets through is counted and kept.
class open_door {
public:
  explicit open_door(std::shared_ptr<tls::tls_context> tls = nullptr,
                     waiting_room::limits limits = {},
                     std::chrono::milliseconds deadline = std::chrono::seconds{120})
      : room(std::make_shared<waiting_room>(limits)),
        door({.listen = {endpoint{{"127.0.0.1", 0}, tls != nullptr}},
              .deadline = deadline,
              .reload = std::chrono::milliseconds{20}},
             std::make_shared<real_clock>(), tls, room) {
    door.start([this](arrival guest) {
      std::scoped_lock lock{mutex};
      guests.push_back(std::move(guest));
      changed.notify_all();
    });
  }

  ~open_door() {
    door.stop();
  }

  bool await_guests(std::size_t count, std::chrono::milliseconds patience = test::patience()) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, patience, [&] { return guests.size() >= count; });
  }

  std::size_t count() {
    std::scoped_lock lock{mutex};
    return guests.size();
  }

  host_and_port address() const {
    return door.addresses().front().where;
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::vector<arrival> guests;
  std::shared_ptr<waiting_room> room;
  acceptor door;
};

/// What a peer's first message begins with.
inline std::string opening() {
  std::string result(header_bytes, '\0');
  result[0] = 1;
  result[7] = 40;
  return result + std::string(40, 'n');
}

/// @param why what went wrong, if nothing is returned.
inline std::optional<connection> dial(const host_and_port& where,
                                      std::shared_ptr<tls::tls_context> tls, std::string& why,
                                      dialer::options options = {.patience = test::patience()}) {
  dialer way{{{where, tls != nullptr}}, options, std::make_shared<real_clock>(), tls};
  return way.dial(why);
}

} // namespace troupe::peer
