#include "actors/edge/sockets/entrance.hpp"

#include "actors/edge/sockets/client_doorman.hpp"
#include "actors/runtime/resources/thread_name.hpp"

#include <algorithm>
#include <caf/io/abstract_broker.hpp>
#include <caf/io/doorman.hpp>
#include <unistd.h>
#include <utility>

namespace troupe {

void entrance::open() {
  // With real sockets, this is the edge's own I/O thread.
  if (std::ranges::any_of(doors_, [](const auto& door) { return door.descriptor >= 0; }))
    name_this_thread("troupe-io");
  for (auto door : std::exchange(doors_, {})) {
    if (door.descriptor >= 0)
      acceptors_.push_back(add_client_doorman(broker_, door.descriptor));
    else if (auto opened = broker_.add_tcp_doorman(door.port))
      acceptors_.push_back(opened->first);
    else
      continue;
    modes_.emplace(acceptors_.back(), door.mode);
  }
}

// CAF counts accepts too (`trigger` with a number) but does not stop at zero.
void entrance::admit(std::size_t clients) {
  places_ = clients;
  if (!accepting_ && places_ > 0)
    rounds_.end_later();
}

// At once: by the end of the round there may be more.
void entrance::count_in() {
  places_ -= std::min<std::size_t>(places_, 1);
  if (places_ > 0 || !std::exchange(accepting_, false))
    return;
  halted_in_round_ = rounds_.number();
  for (auto acceptor : acceptors_)
    broker_.halt(acceptor);
}

// Not in the round that halted them. The end of a round that was posted before then may come in it.
void entrance::resume() {
  if (accepting_ || places_ == 0)
    return;
  if (rounds_.number() == halted_in_round_)
    return rounds_.end_later();
  accepting_ = true;
  for (auto acceptor : acceptors_)
    broker_.trigger(acceptor);
}

void entrance::give_up() {
  for (auto door : std::exchange(doors_, {}))
    if (door.descriptor >= 0)
      ::close(door.descriptor);
}

bool entrance::close() {
  auto acceptors = std::exchange(acceptors_, {});
  for (auto acceptor : acceptors)
    broker_.close(acceptor);
  return !acceptors.empty();
}

} // namespace troupe
