#include "actors/mesh/reachability_check.hpp"

#include <fmt/format.h>
#include <memory>

namespace troupe::meshes {

void reachability_check::start() {
  if (phase_ == phase::unstarted)
    check_own_address();
}

void reachability_check::cancel() {
  phase_ = phase::ended;
  if (key_)
    registrar_.drop(*key_);
}

std::string reachability_check::probe_name() const {
  return fmt::format("probe {}", context_.run);
}

void reachability_check::on_request(const frame& request) {
  if (request.run() == 0 && request.service() == probe_name())
    has_reached_itself_ = true;
}

// No process has the run 0, so the request crosses the network, and every release refuses it.
void reachability_check::probe(const std::string& address,
                               std::function<void(const std::optional<std::string>&)> done) {
  const auto absent =
    make_proxy(context_.inbox, {.name = probe_name(), .address = address, .actor = 1},
               interface_of<caf::typed_actor<caf::reacts_to<caf::get_atom>>>());
  context_.request(
    absent, caf::make_message(caf::get_atom_v),
    [this, done = std::move(done)](const caf::message& response) {
      const auto reason = kv::to_error(
        response.match_elements<caf::error>() ? response.get_as<caf::error>(0) : caf::error{});
      std::string text = reason.what();
      if (const auto label = fmt::format("{:?}: ", probe_name()); text.starts_with(label))
        text.erase(0, label.size());
      if (phase_ != phase::ended)
        done(reason.code() == kv::error_code::actor_not_found ? std::nullopt : std::optional{text});
    });
}

void reachability_check::check_own_address() {
  phase_ = phase::own_address;
  if (has_reached_itself_ || !context_.options.check_own_address)
    return check_others();
  probe(context_.network->address(), [this](const std::optional<std::string>& failure) {
    if (has_reached_itself_)
      return check_others();
    conclude(
      fmt::format("cannot reach its own address; check mesh_options::advertise and tls: {}",
                  failure.value_or("another process listens at " + context_.network->address())));
  });
}

std::set<std::string> reachability_check::older_addresses() const {
  std::set<std::string> addresses;
  for (const auto& [key, entry] : context_.keys.entries())
    if (key.in == mesh_key::section::offers && entry.record.run() != 0
        && addresses.size() < max_called)
      addresses.insert(entry.record.address());
  return addresses;
}

void reachability_check::on_offers_changed() {
  // The older processes may hang, and their leases end before the calls time out.
  if (phase_ == phase::others && older_addresses().empty())
    conclude({});
}

void reachability_check::check_others() {
  phase_ = phase::others;
  const auto addresses = older_addresses();
  if (addresses.empty())
    return conclude({});
  const auto failures = std::make_shared<std::size_t>();
  for (const auto& address : addresses)
    probe(address, [=, this, count = addresses.size()](const std::optional<std::string>& failure) {
      if (!failure && context_.options.check_own_address
          && !context_.network->is_reachable_from(address))
        conclude(fmt::format("has a loopback address, which {} on another machine cannot reach; "
                             "set mesh_options::listen",
                             address));
      else if (!failure)
        conclude({});
      else if (++*failures == count)
        conclude(
          "cannot reach any older process; check mesh_options::tls, unless they have crashed: "
          + *failure);
    });
}

void reachability_check::conclude(std::string problem) {
  if (problem.empty())
    phase_ = phase::ended;
  else
    context_.after(retry_delay, [this] {
      if (phase_ != phase::ended)
        check_own_address();
    });
  if (problem == problem_)
    return;
  problem_ = std::move(problem);
  if (key_)
    registrar_.drop(*key_);
  key_ = {mesh_key::section::processes, problem_.empty() ? "reachable" : "unreachable",
          fmt::format("{}-{}", context_.run, ++results_)};
  auto record = context_.own_record();
  record.set_host(context_.host);
  record.set_pid(context_.pid);
  record.set_version(TROUPE_VERSION);
  record.set_problem(problem_);
  registrar_.want(*key_, record);
  if (problem_.empty())
    on_passed_();
  else
    context_.report("this process hosts nothing yet: it " + problem_);
}

} // namespace troupe::meshes
