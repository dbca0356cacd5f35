#pragma once

#include "test/actors/cluster/cluster_fixture.hpp"

#include <atomic>
#include <caf/all.hpp>
#include <list>
#include <mutex>
#include <troupe/log.hpp>
#include <troupe/mesh.hpp>

namespace troupe::test {

using probe = caf::typed_actor<caf::replies_to<std::string>::with<std::string>>;

/// Counts what the probes of one process do.
struct probe_counts {
  /// Blocks the calling thread, and returns the number of callers so far.
  int wait_for_release() {
    const int callers = ++blocked;
    is_released.wait(false);
    return callers;
  }

  void release() {
    is_released = true;
    is_released.notify_all();
  }

  std::atomic<bool> is_released = false;
  std::atomic<int> blocked = 0;
  std::atomic<int> running = 0;
  std::atomic<int> started = 0;
  std::atomic<int> handled = 0;
};

struct probe_state {
  probe_state() = default;

  ~probe_state() {
    --counts->running;
  }

  probe_counts* counts = nullptr;
  std::vector<caf::typed_response_promise<std::string>> held;
};

/// Runs a command. The response to any other text is that text.
inline probe::behavior_type run_probe(probe::stateful_pointer<probe_state> self,
                                      std::optional<ownership> owner, std::string process,
                                      probe_counts* counts) {
  self->state.counts = counts;
  ++counts->started;
  ++counts->running;
  return {[=](const std::string& command) {
    ++counts->handled;
    auto promise = self->make_response_promise<std::string>();
    const std::map<std::string, kv::txn> transactions{
      {"write", kv::txn{}.then(kv::put{"state", process})},
      {"write if", kv::txn{}.when(kv::exists("absent")).then(kv::put{"state", "wrong"})},
      {"write otherwise", kv::txn{}.otherwise(kv::put{"state", "wrong"})}};
    if (transactions.contains(command))
      owner->commit(self, transactions.at(command), [=](const kv::txn_result& result) mutable {
        promise.deliver(std::to_string(result.results.size()));
      });
    else if (command == "where")
      promise.deliver(process);
    else if (command == "token")
      promise.deliver(std::to_string(owner->fencing_token()));
    else if (command == "delegate")
      promise.delegate(owner->mesh().entities<probe>("many")[""], command);
    else if (command == "write twice")
      for (int i = 0; i < 2; ++i)
        owner->commit(self, transactions.at("write"), [promise](const kv::txn_result&) {});
    else if (command == "hold")
      self->state.held.push_back(promise);
    else if (command == "throw")
      throw std::runtime_error{"bad input"};
    else if (command == "write large")
      owner->commit(self, kv::txn{}.then(kv::put{"state", std::string(3 << 20, 'x')}),
                    [promise](const kv::txn_result&) {});
    else if (command == "block")
      promise.deliver(std::to_string(counts->wait_for_release()));
    else if (command == "large")
      promise.deliver(std::string(5 << 20, 'x'));
    else if (command == "error")
      promise.deliver(caf::make_error(caf::sec::invalid_argument, std::string{"why"}));
    else if (command == "quit" || command == "crash")
      self->quit(command == "quit" ? caf::error{} : caf::sec::runtime_error);
    else if (command != "drop")
      promise.deliver(command);
    return promise;
  }};
}

/// An actor system with its own client and port.
struct mesh_process {
  struct small_config : caf::actor_system_config {
    small_config() {
      set("scheduler.policy", caf::atom("sharing"));
      set("scheduler.max-threads", std::size_t{2});
    }
  };

  mesh_process(std::string label, const client& store, const mesh_options& options)
      : name{std::move(label)}, mesh{join_mesh(system, store, options)} {}

  ~mesh_process() {
    counts.release();
  }

  mesh_process(const mesh_process&) = delete;
  mesh_process& operator=(const mesh_process&) = delete;

  probe publish(const std::string& as) {
    auto actor = system.spawn(run_probe, std::nullopt, name, &counts);
    mesh.publish(as, actor);
    return actor;
  }

  probe host_singleton() {
    return mesh.host_singleton("one", run_probe, name, &counts);
  }

  sharded<probe> host_entities(const shard_options& options) {
    return mesh.host_entities("many", options, run_probe, name, &counts);
  }

  /// Waits for a response. @throws kv::error
  template <class Result = std::string, class Pending>
  static Result await(Pending&& pending) {
    caf::expected<Result> result = Result{};
    pending.receive([&](const Result& value) { result = value; },
                    [&](const caf::error& failure) { result = failure; });
    if (!result)
      throw kv::to_error(result.error());
    return *result;
  }

  auto begin(const probe& to, const std::string& command) {
    return self->request(to, caf::infinite, command);
  }

  std::string ask(const probe& to, const std::string& command) {
    return await(begin(to, command));
  }

  kv::error failure(const probe& to, const std::string& command) {
    return error_of([&] { ask(to, command); });
  }

  template <class Interface = probe>
  Interface resolve(const std::string& wanted, std::chrono::milliseconds max_wait = 60s) {
    return await<Interface>(mesh.resolve<Interface>(self, wanted, max_wait));
  }

  mesh_status status() {
    return await<mesh_status>(mesh.status(self));
  }

  bool becomes_ready() {
    return eventually([this] { return status().ready; });
  }

  void leave() {
    await<kv::done>(mesh.leave(self));
  }

  std::string name;
  probe_counts counts;
  small_config config;
  caf::actor_system system{config};
  mesh_membership mesh;
  caf::scoped_actor self{system};
};

class mesh_fixture : public testing::Test {
public:
  mesh_fixture() {
    log_to_callback(log_level::warn, [this](const log_record& record) {
      const std::scoped_lock lock{mutex_};
      for (const auto& field : record.fields)
        log_ += field.value + '\n';
    });
    members = cluster::launch(1);
  }

  ~mesh_fixture() override {
    processes.clear();
    disable_log();
  }

  mesh_process& join(const std::string& name) {
    return processes.emplace_back(name, store(), options);
  }

  client store() const {
    return members->connect(patient);
  }

  std::vector<kv::entry> keys(const std::string& prefix) const {
    return store().call(kv::range{kv::prefix("mesh/" + prefix)}).entries;
  }

  bool has_logged(const std::string& text) {
    const std::scoped_lock lock{mutex_};
    return log_.find(text) != std::string::npos;
  }

  bool logs(const std::string& text) {
    return eventually([&] { return has_logged(text); });
  }

  /// No test can pass by waiting for a lease to expire.
  mesh_options options{.ttl = 600s, .timeout = 60s, .stop_timeout = 60s};
  std::unique_ptr<cluster> members;
  std::list<mesh_process> processes;

private:
  std::mutex mutex_;
  std::string log_;
};

inline std::string address_of(const kv::entry& record) {
  const auto begin = record.value.find("127.");
  return record.value.substr(begin, record.value.find('"', begin) - begin);
}

inline auto fails_as(kv::error_code code, kv::outcome outcome, const std::string& text = {}) {
  return testing::AllOf(testing::Property(&kv::error::what, testing::HasSubstr(text)),
                        testing::Property(&kv::error::code, code),
                        testing::Property(&kv::error::outcome, outcome));
}

using enum kv::error_code;
using enum kv::outcome;

} // namespace troupe::test
