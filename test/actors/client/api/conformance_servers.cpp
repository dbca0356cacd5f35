#include "test/actors/client/api/conformance.hpp"

#include <array>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <thread>
#include <troupe/log.hpp>
#include <unistd.h>

namespace troupe::conformance {

std::string setting(const std::string& name) {
  const char* value = std::getenv(("CONFORMANCE_" + name).c_str());
  return value != nullptr ? value : "";
}

client_options default_options() {
  client_options options{.timeout = 30s,
                         .user = setting("PASSWORD").empty() ? "" : "root",
                         .password = setting("PASSWORD"),
                         .ca_file = setting("CA"),
                         .cert_file = setting("CERT"),
                         .key_file = setting("KEY")};
  std::istringstream list{setting("ENDPOINTS")};
  for (std::string url; std::getline(list, url, ',');)
    options.endpoints.push_back(url);
  return options;
}

std::size_t member_count() {
  return setting("MEMBERS").empty() ? 3 : std::stoul(setting("MEMBERS"));
}

void control_server(char action, std::size_t member) {
  const int control = std::stoi(setting("CONTROL_FD"));
  std::array command{action, static_cast<char>(member)};
  if (::write(control, command.data(), 2) != 2 || ::read(control, command.data(), 1) != 1)
    throw std::runtime_error{"the driver has not carried out a command"};
}

bool eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + deadline;
  for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(10ms))
    if (condition())
      return true;
  return false;
}

#ifdef CONFORMANCE_SHARED_CLIENT

client connect(const client_options& options) {
  return client::connect(options);
}

#else

namespace {

class servers : public testing::Environment {
public:
  void SetUp() override {
    log_to_outputs(log_level::error);
    if (setting("ENDPOINTS").empty())
      embedded = cluster::launch(member_count());
  }

  void TearDown() override {
    embedded.reset();
  }

  static inline std::unique_ptr<cluster> embedded;
};

const auto* const registered = testing::AddGlobalTestEnvironment(new servers);

} // namespace

client connect(const client_options& options) {
  return servers::embedded ? servers::embedded->connect(options) : client::connect(options);
}

cluster* embedded_cluster() {
  return servers::embedded.get();
}

void restart_servers() {
  if (auto* members = embedded_cluster()) {
    for (std::size_t i = 0; i < members->size(); ++i)
      members->stop(i);
    for (std::size_t i = 0; i < members->size(); ++i)
      members->restart(i);
  } else {
    control_server('r', 0);
  }
  connect().get("a linearizable read needs a leader");
}

#endif

} // namespace troupe::conformance
