#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/client/transport/event_loop.hpp"

#include <list>
#include <utility>

namespace troupe::clients {

/// Callbacks that wait for one event, in the order of their arrival.
class wait_list {
public:
  using callback = std::function<void(const call_status&)>;

  wait_list() = default;
  wait_list(const wait_list&) = delete;
  wait_list& operator=(const wait_list&) = delete;

  ~wait_list() {
    for (auto* waiter : entries_)
      waiter->list = nullptr;
  }

  bool empty() const {
    return entries_.empty();
  }

  [[nodiscard]] operation_ptr add(callback done) {
    auto waiter = std::make_unique<entry>();
    waiter->done = std::move(done);
    waiter->position = entries_.insert(entries_.end(), waiter.get());
    waiter->list = this;
    return waiter;
  }

  /// Moves the callbacks of `other` to the end of this list.
  void take(wait_list& other) {
    for (auto* waiter : other.entries_)
      waiter->list = this;
    entries_.splice(entries_.end(), other.entries_);
  }

  /// Removes and calls the present callbacks. They may add others, or destroy the list.
  void notify(call_status status) {
    wait_list due;
    due.take(*this);
    while (!due.empty()) {
      auto* waiter = due.entries_.front();
      due.entries_.pop_front();
      waiter->list = nullptr;
      std::exchange(waiter->done, nullptr)(status);
    }
  }

private:
  struct entry final : operation {
    ~entry() override {
      if (list != nullptr)
        list->entries_.erase(position);
    }

    callback done;
    wait_list* list = nullptr;
    std::list<entry*>::iterator position;
  };

  std::list<entry*> entries_;
};

} // namespace troupe::clients
