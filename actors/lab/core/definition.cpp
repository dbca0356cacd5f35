#include "actors/lab/core/definition.hpp"

#include "actors/lab/core/builtin_faults.hpp"

#include <algorithm>
#include <caf/actor_system_config.hpp>
#include <stdexcept>
#include <utility>

namespace troupe::lab {

namespace {

constexpr std::size_t max_nodes = 64;
constexpr std::chrono::minutes max_period{10};

/// Names appear in fault scripts and on command lines.
void check_name(std::string_view what, const std::string& name, char separator) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_allowed = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == separator;
  };
  if (name.empty() || !is_letter(name.front()) || !std::ranges::all_of(name, is_allowed))
    throw std::invalid_argument{"the " + std::string{what} + " name '" + name
                                + "' must start with a lowercase letter, followed by lowercase "
                                  "letters, digits or '"
                                + separator + "'"};
}

template <class Check>
void add_property(std::vector<detail::property<Check>>& list, std::string name, Check check) {
  if (name.empty() || !check)
    throw std::invalid_argument{"a property needs a name and a function"};
  list.push_back({std::move(name), std::move(check)});
}

} // namespace

experiment::experiment(std::string name, experiment_options options)
    : definition_{std::make_unique<detail::definition>(
        detail::definition{.name = std::move(name),
                           .options = std::move(options),
                           .fault_kinds = detail::builtin_fault_kinds()})} {
  const auto& chosen = definition_->options;
  for (const auto period : {chosen.fault_period, chosen.recovery_period})
    if (period.count() <= 0 || period > max_period)
      throw std::invalid_argument{"fault_period and recovery_period must be from 1 ms to 10 min"};
}

experiment::experiment(experiment&&) noexcept = default;
experiment& experiment::operator=(experiment&&) noexcept = default;
experiment::~experiment() = default;

void experiment::add_group(std::string name, unsigned count, detail::node_type type,
                           node_options options) {
  check_name("node", name, '_');
  auto nodes = definition_->nodes;
  if (count == 0 || count > max_nodes - nodes.size())
    throw std::invalid_argument{"add_nodes needs at least one node, and an experiment has at most "
                                + std::to_string(max_nodes)};
  const auto shared = std::make_shared<const detail::node_type>(std::move(type));
  for (unsigned i = 0; i < count; ++i) {
    auto node_name = count == 1 ? name : name + std::to_string(nodes.size() + 1);
    if (definition_->find_node(node_name))
      throw std::invalid_argument{"there is a node called '" + node_name + "' already"};
    nodes.push_back({std::move(node_name), shared, options.reliable});
  }
  definition_->nodes = std::move(nodes);
}

void experiment::add_fault(fault_kind kind) {
  check_name("fault", kind.name, '_');
  // Programs could use this name before it was built in, so their kind replaces the lab's.
  if (kind.name == "hold" && kind.apply)
    std::erase_if(definition_->fault_kinds,
                  [](const fault_kind& x) { return x.name == "hold" && x.outage; });
  if (definition_->find_fault_kind(kind.name) != nullptr)
    throw std::invalid_argument{"there is a fault called '" + kind.name + "' already"};
  if (!kind.apply)
    throw std::invalid_argument{"the fault '" + kind.name + "' needs an apply function"};
  if (auto& drawn = definition_->options.faults; std::ranges::count(drawn, kind.name) == 0)
    drawn.push_back(kind.name);
  definition_->fault_kinds.push_back(std::move(kind));
}

void experiment::aim(std::string kind, node_predicate holds) {
  if (definition_->find_fault_kind(kind) == nullptr || !holds)
    throw std::invalid_argument{"cannot aim '" + kind
                                + "': aim needs a built-in or added kind of fault, and a function"};
  definition_->aims.push_back({std::move(kind), std::move(holds)});
}

void experiment::add_switch(std::string name, std::string help) {
  check_name("switch", name, '-');
  if (!definition_->switches.try_emplace(name, std::move(help)).second)
    throw std::invalid_argument{"there is a switch called '" + name + "' already"};
}

void experiment::add_always(std::string name, predicate holds, bool is_mutable) {
  add_property(definition_->always, std::move(name), std::move(holds));
  definition_->always.back().is_mutable = is_mutable;
}

void experiment::set_memory_checker(detail::memory_checker check) {
  definition_->always.back().with_memory = std::move(check);
}

void experiment::set_prefix_closed() {
  definition_->history_checks.back().is_prefix_closed = true;
}

void experiment::set_interner(const std::type_info& state, detail::state_interner intern) {
  definition_->interners[state] = std::move(intern);
}

void experiment::sometimes(std::string name, predicate holds) {
  add_property(definition_->sometimes, std::move(name), std::move(holds));
}

void experiment::faults_after(std::string name, predicate holds) {
  sometimes(std::move(name), std::move(holds));
  definition_->setup.push_back(definition_->sometimes.size() - 1);
}

void experiment::eventually(std::string name, predicate holds) {
  add_property(definition_->eventually, std::move(name), std::move(holds));
}

void experiment::check_history(std::string name, history_checker check) {
  add_property(definition_->history_checks, std::move(name), std::move(check));
}

namespace detail {

std::optional<node_id> definition::find_node(std::string_view node_name) const {
  for (node_id id = 1; id <= size(); ++id)
    if (at(id).name == node_name)
      return id;
  return std::nullopt;
}

const fault_kind* definition::find_fault_kind(std::string_view kind) const {
  const auto found = std::ranges::find(fault_kinds, kind, &fault_kind::name);
  return found == fault_kinds.end() ? nullptr : &*found;
}

void definition::register_messages(caf::actor_system_config& config) const {
  for (const auto& node : nodes)
    for (const auto& [type, make, layout] : node.type->messages)
      if (config.type_names_by_rtti.try_emplace(*type, type->name()).second) {
        config.value_factories_by_name.emplace(type->name(), make);
        config.value_factories_by_rtti.emplace(*type, make);
      }
}

} // namespace detail

} // namespace troupe::lab
