// The C++ side of test/bench/clients. Prints the CPU time per operation in microseconds.
//
// Usage: client_bench ENDPOINT get|put|watch COUNT IN_FLIGHT [callbacks]

#include <cstdlib>
#include <ctime>
#include <iostream>
#include <latch>
#include <thread>
#include <troupe/client.hpp>

namespace {

namespace kv = troupe::kv;

/// Starts each call from the callback of the one before.
template <class Request>
void call_chain(const troupe::client& store, const Request& request, int count, std::latch& done) {
  store.async(request, [&, count](const auto& result) {
    if (!result)
      std::abort();
    if (count > 1)
      call_chain(store, request, count - 1, done);
    else
      done.count_down();
  });
}

template <class Request>
void call_all(const troupe::client& store, const Request& request, int count, int in_flight,
              bool uses_callbacks) {
  std::latch done{in_flight};
  std::vector<std::jthread> threads;
  for (int i = 0; i < in_flight; ++i)
    if (uses_callbacks)
      call_chain(store, request, count / in_flight, done);
    else
      threads.emplace_back([&] {
        for (int left = count / in_flight; left > 0; --left)
          store.call(request);
        done.count_down();
      });
  done.wait();
}

} // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv, argv + argc);
  const auto store = troupe::client::connect({.endpoints = {arguments.at(1)}});
  const int count = std::stoi(arguments.at(3));
  const int in_flight = std::stoi(arguments.at(4));
  const kv::put put{"benchmark", std::string(256, 'v')};
  const auto revision = store.call(put).revision;
  std::cout << "ready\n" << std::flush;
  const auto begin = std::clock();
  // A watch skips the first put of its writer, which precedes the count.
  if (arguments.at(2) == "get") {
    call_all(store, kv::get{put.key}, count, in_flight, argc > 5);
  } else if (arguments.at(2) == "put") {
    call_all(store, put, count, in_flight, argc > 5);
  } else if (argc > 5) {
    std::latch events{count};
    const auto watch = store.subscribe(
      kv::watch{kv::prefix(""), revision + 2},
      [&](const kv::changes& update) { events.count_down(std::ssize(update.events)); }, {});
    events.wait();
  } else {
    auto watch = store.watch(kv::prefix(""), revision + 2);
    for (auto left = std::int64_t{count}; left > 0;)
      left -= std::ssize(watch.next().events);
  }
  std::cout << static_cast<double>(std::clock() - begin) * 1e6 / CLOCKS_PER_SEC / count << '\n';
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
