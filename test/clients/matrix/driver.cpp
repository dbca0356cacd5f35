// The driver of Troupe's client. drivers.py describes the arguments, the input and the output.

#include <algorithm>
#include <boost/algorithm/string.hpp>
#include <cstdlib>
#include <iostream>
#include <map>
#include <syncstream>
#include <thread>
#include <troupe/client.hpp>

namespace {

constexpr std::chrono::seconds timeout{5};

std::string call(const troupe::client& store, const std::string& operation,
                 const std::string& key) try {
  if (operation == "put")
    store.put(key, "v");
  else if (operation == "get")
    store.get("fixed");
  else if (!store.watch(troupe::kv::prefix("fixed"), 1).next(timeout))
    return "timed out";
  return "ok";
} catch (const std::exception& failure) {
  return failure.what();
}

} // namespace

int main(int /*argc*/, char** argv) {
  troupe::client_options options{.timeout = timeout};
  boost::split(options.endpoints, std::string{argv[1]}, boost::is_any_of(","));
  // A client stays with one endpoint, and the clients of a process choose them in turn.
  std::vector<troupe::client> stores;
  std::generate_n(std::back_inserter(stores), options.endpoints.size(),
                  [&] { return troupe::client::connect(options); });
  std::map<std::string, std::size_t> calls;
  for (std::string operation, key; std::cin >> operation >> key;)
    std::thread{[=, store = stores[calls[operation]++ % stores.size()]] {
      const auto result = call(store, operation, key);
      std::osyncstream{std::cout} << key << ' ' << result << '\n' << std::flush;
    }}.detach();
  std::_Exit(0);
}
