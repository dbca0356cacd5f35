#pragma once

#include <any>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <troupe/lab/history.hpp>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe::lab {

/// A sequential specification. The value is the state, and `apply` performs one operation on it.
/// `apply` must be deterministic, and must accept every input in every state.
template <class Model>
concept sequential_model = std::copyable<Model> && std::totally_ordered<Model>
                           && std::equality_comparable<typename Model::input>
                           && std::equality_comparable<typename Model::output>
                           && requires(Model state, const typename Model::input& input) {
                                { state.apply(input) } -> std::same_as<typename Model::output>;
                              };

/// An integer with read, write and compare-and-swap.
struct register_model {
  struct input {
    enum class type : std::uint8_t { read, write, compare_and_swap };

    type kind = type::read;
    std::int64_t expected = 0;
    std::int64_t value = 0;

    bool operator==(const input&) const = default;
  };

  /// A read returns the value, a write `ok`, and a compare-and-swap `ok` or `failed`.
  class output {
  public:
    enum status : std::uint8_t { ok, failed };

    output(std::int64_t value) : value_{value} {}
    output(status result) : status_{result} {}

    bool operator==(const output&) const = default;
    friend std::string to_string(const output& x);

  private:
    std::int64_t value_ = 0;
    std::optional<status> status_;
  };

  static constexpr output::status ok = output::ok;
  static constexpr output::status failed = output::failed;

  static input read() {
    return {};
  }

  static input write(std::int64_t value) {
    return {.kind = input::type::write, .value = value};
  }

  static input compare_and_swap(std::int64_t expected, std::int64_t value) {
    return {.kind = input::type::compare_and_swap, .expected = expected, .value = value};
  }

  output apply(const input& call);
  auto operator<=>(const register_model&) const = default;

  std::int64_t value = 0;
};

/// A lock with at most one owner, which does not expire.
struct lock_model {
  struct input {
    bool acquires = true;
    node_id owner = 0;

    bool operator==(const input&) const = default;
  };

  using output = bool;

  /// Returns false if another owner holds the lock. Repeating a successful one returns true.
  static input acquire(node_id owner) {
    return {.acquires = true, .owner = owner};
  }

  /// Returns false, and changes nothing, unless `owner` holds the lock.
  static input release(node_id owner) {
    return {.acquires = false, .owner = owner};
  }

  output apply(const input& call);
  auto operator<=>(const lock_model&) const = default;

  std::optional<node_id> holder = {};
};

std::string to_string(const register_model::input& x);
std::string to_string(const lock_model::input& x);

namespace detail {

/// A model without its types. States are numbered; 0 is the initial one.
class erased_model {
public:
  virtual ~erased_model() = default;

  /// Returns the next state, or nothing if `output` has a value and the model returns another.
  virtual std::optional<std::size_t> apply(std::size_t state, const std::any& input,
                                           const std::any& output) = 0;
  virtual std::string describe_output(std::size_t state, const std::any& input) const = 0;
  virtual bool is_same_input(const std::any& a, const std::any& b) const = 0;
};

template <class Model>
class model_adapter final : public erased_model {
public:
  explicit model_adapter(const Model& initial) {
    number_of(initial);
  }

  std::optional<std::size_t> apply(std::size_t state, const std::any& input,
                                   const std::any& output) override {
    Model next = *states_[state];
    const auto result = next.apply(input_in(input));
    if (output.has_value() && result != std::any_cast<const typename Model::output&>(output))
      return std::nullopt;
    return number_of(std::move(next));
  }

  std::string describe_output(std::size_t state, const std::any& input) const override {
    Model next = *states_[state];
    return describe(next.apply(input_in(input)));
  }

  bool is_same_input(const std::any& a, const std::any& b) const override {
    return input_in(a) == input_in(b);
  }

private:
  static const typename Model::input& input_in(const std::any& input) {
    return std::any_cast<const typename Model::input&>(input);
  }

  std::size_t number_of(Model state) {
    const auto [entry, is_new] = numbers_.try_emplace(std::move(state), states_.size());
    if (is_new)
      states_.push_back(&entry->first);
    return entry->second;
  }

  std::map<Model, std::size_t> numbers_;
  std::vector<const Model*> states_;
};

std::optional<history_violation> check_erased(const history& recorded, const std::type_info& type,
                                              erased_model& model, std::uint64_t max_steps);

} // namespace detail

/// Looks for an order of the operations of `Model` in which each takes effect between its
/// invocation and its response, and returns what the model returns. Ignores other models'
/// operations. Returns nothing only if it has found such an order: a search that needs more than
/// `max_steps` returns a violation that is `undecided`.
template <class Model>
std::optional<history_violation> check_linearizability(const history& recorded,
                                                       const Model& initial,
                                                       std::uint64_t max_steps = 20'000'000) {
  static_assert(sequential_model<Model>,
                "A model is a copyable value with a defaulted operator<=>, the member types "
                "`input` and `output`, both with operator==, and `output apply(const input&)`.");
  detail::model_adapter<Model> model{initial};
  return detail::check_erased(recorded, typeid(Model), model, max_steps);
}

} // namespace troupe::lab
