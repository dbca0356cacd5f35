// One contender on Troupe's recipes. go_recipes_test.py describes the arguments and the output.

#include <iostream>
#include <troupe/client.hpp>

int main(int argc, char** argv) {
  namespace kv = troupe::kv;
  const std::vector<std::string> arguments{argv, argv + argc};
  const auto store = troupe::client::connect({.endpoints = {arguments.at(1)}});
  const auto& role = arguments.at(2);
  const auto& name = arguments.at(3);
  const auto hold = [](auto handle) {
    std::cout << "held\n" << std::flush;
    std::cin.get();
    return handle;
  };
  if (role == "lock") {
    hold(store.lock(name)).release();
  } else if (role == "read") {
    hold(store.acquire(kv::read_lock{name})).release();
  } else if (role == "write") {
    hold(store.acquire(kv::write_lock{name})).release();
  } else if (role == "barrier") {
    hold(store.acquire(kv::enter_barrier{name, 3})).leave();
  } else if (role == "enqueue") {
    store.call(kv::enqueue{name, arguments.at(4)});
  } else if (role == "dequeue") {
    auto job = store.acquire(kv::claim{name});
    job.acknowledge();
    std::cout << job.item().value << '\n';
  }
  std::cout << "done\n";
}
