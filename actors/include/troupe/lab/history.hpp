#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <troupe/lab/fields.hpp>
#include <troupe/lab/world.hpp>
#include <typeinfo>
#include <vector>

namespace troupe::lab {

/// A client's operation, recorded by `node::invoke`.
struct operation {
  static constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

  node_id client = 0;
  const std::type_info* model = nullptr;
  /// A `Model::input`.
  std::any input = {};
  /// A `Model::output`. Empty if the outcome is unknown.
  std::any output = {};
  /// Positions in the order of all invocations and responses of the run.
  std::uint64_t invoked = 0;
  std::uint64_t completed = never;
  /// For example "read -> 3".
  std::string text = {};
  std::string client_name = {};
};

/// The operations of a run in the order of their invocation, without the canceled ones.
using history = std::vector<operation>;

struct history_violation {
  std::string explanation;
  /// The index of the operation that the timeline marks.
  std::size_t operation = 0;
  /// The checker gave up, so the history may be correct.
  bool undecided = false;
};

namespace detail {

class node_runtime;

std::size_t invoke_operation(node_runtime& node, operation invoked);
void complete_operation(node_runtime& node, std::size_t index, std::any output, std::string text);
void cancel_operation(node_runtime& node, std::size_t index);

} // namespace detail

/// An operation in progress. Copyable. If neither function is called, its outcome is unknown: it
/// may take effect at any later time, or never. Only the first call counts.
template <class Model>
class pending_operation {
public:
  pending_operation(detail::node_runtime& node, std::size_t index) : node_{&node}, index_{index} {}

  void complete(const typename Model::output& output) const {
    detail::complete_operation(*node_, index_, output, detail::describe(output));
  }

  /// Declares that the operation has not taken effect and never will.
  void cancel() const {
    detail::cancel_operation(*node_, index_);
  }

private:
  detail::node_runtime* node_;
  std::size_t index_;
};

} // namespace troupe::lab
