#include "actors/mesh/reachability_check.hpp"

#include <cerrno>
#include <cstring>
#include <fmt/format.h>
#include <memory>

namespace troupe::meshes {

namespace {

/// Follows the name of the probe that asked for it.
constexpr const char* callback_suffix = " callback";
constexpr std::string_view callback_failure = "cannot connect back: ";

} // namespace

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

bool reachability_check::serve(link_id link, const frame& request) {
  if (request.run() != 0)
    return false;
  has_reached_itself_ = has_reached_itself_ || request.service() == probe_name();
  was_called_back_ = was_called_back_ || request.service() == probe_name() + callback_suffix;
  if (request.callback_address().empty())
    return false;
  call_back(link, request);
  return true;
}

// Only the caller knows whether the callback has reached it, or another process at its address.
void reachability_check::call_back(link_id link, const frame& request) {
  probe({.name = request.service().substr(0, max_name_bytes) + callback_suffix,
         .address = request.callback_address().substr(0, max_name_bytes)},
        [=, this](const std::optional<std::string>& failure) {
          calls_.refuse(link, request, kv::error_code::unavailable,
                        std::string{callback_failure}
                          + failure.value_or("another process listens at the address"));
        });
}

// No process has the run 0, so the request crosses the network, and every release refuses it.
void reachability_check::probe(destination to,
                               std::function<void(const std::optional<std::string>&)> done) {
  to.actor = 1;
  const auto absent =
    make_proxy(context_.inbox, to, interface_of<caf::typed_actor<caf::reacts_to<caf::get_atom>>>());
  context_.request(
    absent, caf::make_message(caf::get_atom_v),
    [label = fmt::format("{:?}", to.name), done = std::move(done)](const caf::message& response) {
      const auto reason = kv::to_error(
        response.match_elements<caf::error>() ? response.get_as<caf::error>(0) : caf::error{});
      std::string text = reason.what();
      if (text.starts_with(label))
        text.erase(0, text.find_first_not_of(": ", label.size()));
      done(reason.code() == kv::error_code::actor_not_found ? std::nullopt : std::optional{text});
    });
}

void reachability_check::check_own_address() {
  phase_ = phase::own_address;
  if (has_reached_itself_ || !context_.options.check_own_address)
    return check_others();
  probe({.name = probe_name(), .address = context_.network->address()},
        [this](const std::optional<std::string>& failure) {
          if (phase_ == phase::ended)
            return;
          if (has_reached_itself_)
            return check_others();
          conclude(fmt::format(
            "cannot reach its own address; check mesh_options::advertise and tls: {}",
            failure.value_or("another process listens at " + context_.network->address())));
        });
}

bool reachability_check::revoke_predecessors() {
  bool was_reachable = false;
  for (const auto& [key, entry] : context_.keys.entries()) {
    const auto& other = entry.record;
    // Each machine has its own loopback addresses.
    if (key.in != mesh_key::section::processes || other.run() == context_.run
        || other.address() != context_.network->address()
        || (other.host() != context_.host && !context_.network->is_address_unique())
        || !predecessors_.insert(entry.lease).second)
      continue;
    was_reachable = was_reachable || other.problem().empty();
    context_.log(false,
                 fmt::format("revoking the lease of process {} on {:?}, which had this address",
                             other.pid(), other.host()));
    // After a failure, the lease expires.
    context_.self->request(context_.store, caf::infinite, kv::release{entry.lease})
      .then([](kv::done) {},
            [this](const caf::error& failure) {
              context_.report(fmt::format("cannot revoke the lease of a former process: {}",
                                          kv::to_error(failure).what()));
            });
  }
  return was_reachable;
}

std::set<std::string> reachability_check::older_addresses() const {
  std::set<std::string> addresses;
  for (const auto& [key, entry] : context_.keys.entries())
    if (key.in == mesh_key::section::offers && entry.record.run() != 0
        && !predecessors_.contains(entry.lease) && addresses.size() < max_called)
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
  // The others may have crashed with the predecessor. Its result then stands for this address.
  if ((has_reached_itself_ || context_.options.advertise.empty()) && revoke_predecessors())
    context_.after(retry_delay, [this] {
      if (phase_ != phase::ended && !was_rejected_)
        conclude({});
    });
  const auto addresses = older_addresses();
  if (addresses.empty())
    return conclude({});
  const auto failures = std::make_shared<std::size_t>();
  for (const auto& address : addresses)
    probe(
      {.name = probe_name(), .address = address, .callback_address = context_.network->address()},
      [=, this, count = addresses.size()](const std::optional<std::string>& response) {
        if (phase_ == phase::ended)
          return;
        const auto failure = response.value_or("it did not call back");
        const bool has_tried = failure.contains(callback_failure);
        was_rejected_ = was_rejected_ || !failure.contains(std::strerror(ECONNREFUSED));
        if (has_tried && context_.options.check_own_address
            && !context_.network->is_reachable_from(address))
          conclude(fmt::format("has a loopback address, which {} on another machine cannot reach; "
                               "set mesh_options::listen",
                               address));
        else if (has_tried && was_called_back_)
          conclude({});
        else if (++*failures == count)
          conclude((has_tried ? "cannot be reached by the older processes; check "
                                "mesh_options::listen and advertise, and any firewall: the process "
                              : "cannot reach any older process; check mesh_options::tls, unless "
                                "they have crashed: ")
                   + failure);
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
