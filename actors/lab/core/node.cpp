#include "actors/lab/core/node_runtime.hpp"

#include <algorithm>
#include <caf/actor_clock.hpp>
#include <caf/detail/pretty_type_name.hpp>
#include <stdexcept>
#include <troupe/lab/node_type.hpp>
#include <utility>

namespace troupe::lab {

namespace {

/// Keeps a time point plus a delay from overflowing.
constexpr duration max_delay = std::chrono::hours{24 * 365};

/// Unlike the standard distributions, gives the same numbers with every standard library.
std::int64_t draw_between(std::mt19937_64& generator, std::int64_t low, std::int64_t high) {
  if (low > high)
    throw std::invalid_argument{"random: low is greater than high"};
  const auto span = static_cast<std::uint64_t>(high) - static_cast<std::uint64_t>(low) + 1;
  const auto offset = span == 0 ? generator() : generator() % span;
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(low) + offset);
}

} // namespace

node_id node_base::id() const {
  return runtime_->settings().id;
}

node_id node_base::sender() const {
  return runtime_->sender();
}

std::chrono::steady_clock::time_point node_base::now() const {
  runtime_->host().clock_read();
  return runtime_->system().clock().now();
}

void node_base::set_timer(const std::string& name, duration delay,
                          std::function<void()> callback) const {
  runtime_->set_timer(name, std::clamp(delay, duration{0}, max_delay), false, std::move(callback));
}

void node_base::every(const std::string& name, duration interval,
                      std::function<void()> callback) const {
  if (interval <= duration{0})
    throw std::invalid_argument{"the interval of the timer '" + name + "' must be positive"};
  runtime_->set_timer(name, std::min(interval, max_delay), true, std::move(callback));
}

void node_base::cancel_timer(const std::string& name) const {
  runtime_->cancel_timer(name);
}

std::mt19937_64& node_base::generator() const {
  runtime_->host().generator_used();
  return runtime_->generator();
}

int node_base::random(int low, int high) const {
  if (const auto chosen = low <= high ? runtime_->host().choose(low, high) : std::nullopt)
    return *chosen;
  return static_cast<int>(draw_between(generator(), low, high));
}

duration node_base::random(duration low, duration high) const {
  if (low <= high && !runtime_->host().has_time())
    return low;
  return duration{draw_between(generator(), low.count(), high.count())};
}

bool node_base::enabled(std::string_view name) const {
  if (!runtime_->experiment().switches.contains(name))
    throw std::invalid_argument{"unknown switch '" + std::string{name}
                                + "'; declare it with experiment::add_switch"};
  return runtime_->settings().switches.contains(std::string{name});
}

void node_base::note(const std::string& text) const {
  runtime_->host().record(sim::trace_event::type::note, text);
}

std::vector<node_id> node_base::nodes_with(const std::type_info& interface) const {
  const auto& nodes = runtime_->experiment().nodes;
  std::vector<node_id> result;
  for (node_id id = 1; id <= nodes.size(); ++id)
    if (*nodes[id - 1].type->interface == interface)
      result.push_back(id);
  if (result.empty())
    throw std::invalid_argument{"no node has the interface that was given to all, peers or "
                                "broadcast; name the same type as its behavior function does"};
  return result;
}

caf::strong_actor_ptr node_base::link_to(node_id to, const std::type_info& interface) const {
  const auto& nodes = runtime_->experiment().nodes;
  if (to == 0)
    throw std::invalid_argument{"there is no node 0: ids start at 1, and sender() is 0 in a timer, "
                                "for a local message, and after make_response_promise"};
  if (to > nodes.size())
    throw std::invalid_argument{"there is no node " + std::to_string(to) + "; ids are 1 to "
                                + std::to_string(nodes.size())};
  if (*nodes[to - 1].type->interface != interface)
    throw std::invalid_argument{nodes[to - 1].name
                                + " has another interface; name it, as in link<interface>(id)"};
  return runtime_->links().link_to(to);
}

void world::require_type(const std::type_info& type) const {
  if (std::ranges::none_of(nodes_, [&](const slot& node) { return *node.type == type; }))
    throw std::logic_error{"no node has the state type " + caf::detail::pretty_type_name(type)};
}

namespace detail {

void attach_actor(node_runtime& node, caf::scheduled_actor& self, const void* state) {
  node.attach(self, state);
}

std::size_t invoke_operation(node_runtime& node, operation invoked) {
  return node.host().invoke(std::move(invoked));
}

void complete_operation(node_runtime& node, std::size_t index, std::any output, std::string text) {
  node.host().complete(index, std::move(output), text);
}

void cancel_operation(node_runtime& node, std::size_t index) {
  node.host().cancel(index);
}

std::string join_fields(std::string_view names, std::initializer_list<std::string> values) {
  std::string result;
  for (const auto& value : values) {
    const auto name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), names.find_first_not_of(", ", name.size())));
    result.append(result.empty() ? "" : ", ").append(name).append("=").append(value);
  }
  return result;
}

std::string with_arguments(std::string_view name, std::string_view arguments) {
  std::string result{name};
  return arguments.empty() ? result : result.append("(").append(arguments).append(")");
}

} // namespace detail

} // namespace troupe::lab
