#pragma once

#include <cstdint>
#include <string>
#include <troupe/kv.hpp>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::kv {

/// A condition of a transaction. It holds if it holds for every key in its range.
struct condition {
  enum class field : std::uint8_t { value, version, create_revision, mod_revision, lease };
  enum class relation : std::uint8_t { equal, not_equal, less, greater };

  key_range keys = {};
  field target = field::value;
  relation expected = relation::equal;
  /// `text` is compared with the value, and `number` with any other field.
  std::string text = {};
  std::int64_t number = 0;
  /// If set, a Troupe cluster with another ID, such as a restored one, refuses the transaction with
  /// `error_code::lock_lost`. etcd ignores it.
  cluster_id cluster = {};
};

/// A field of some keys. Comparing it with `==`, `!=`, `<` or `>` gives a `condition`.
template <class Operand>
struct field_of {
  key_range keys;
  condition::field target;

  condition operator==(const Operand& operand) const {
    return compare(condition::relation::equal, operand);
  }

  condition operator!=(const Operand& operand) const {
    return compare(condition::relation::not_equal, operand);
  }

  condition operator<(const Operand& operand) const {
    return compare(condition::relation::less, operand);
  }

  condition operator>(const Operand& operand) const {
    return compare(condition::relation::greater, operand);
  }

private:
  condition compare(condition::relation expected, const std::string& text) const {
    return {keys, target, expected, text};
  }

  condition compare(condition::relation expected, std::int64_t number) const {
    return {keys, target, expected, {}, number};
  }

  condition compare(condition::relation expected, lease_id lease) const {
    return compare(expected, lease.value);
  }
};

/// No comparison with the value of a missing key holds. Its other fields are 0.
inline field_of<std::string> value(key_range keys) {
  return {std::move(keys), condition::field::value};
}

inline field_of<std::int64_t> version(key_range keys) {
  return {std::move(keys), condition::field::version};
}

inline field_of<std::int64_t> create_revision(key_range keys) {
  return {std::move(keys), condition::field::create_revision};
}

inline field_of<std::int64_t> mod_revision(key_range keys) {
  return {std::move(keys), condition::field::mod_revision};
}

inline field_of<lease_id> lease_of(key_range keys) {
  return {std::move(keys), condition::field::lease};
}

/// Holds if there is a key in the range.
inline condition exists(key_range keys) {
  return create_revision(std::move(keys)) > 0;
}

/// Holds if there is no key in the range.
inline condition missing(key_range keys) {
  return create_revision(std::move(keys)) == 0;
}

using operation = std::variant<put, get, range, erase>;

struct txn_result {
  /// The revision of the store after the transaction.
  std::int64_t revision = 0;
  /// All conditions held, so the operations of `then` ran, and not those of `otherwise`.
  bool succeeded = false;
  /// One per operation that ran.
  std::vector<std::variant<put_result, get_result, range_result, erase_result>> results = {};
};

/// An atomic if-then-else.
///
///   kv::txn{}.when(kv::value("mode") == "a").then(kv::put{"mode", "b"}).otherwise(kv::get{"mode"})
struct txn {
  using result = txn_result;

  std::vector<condition> conditions = {};
  std::vector<operation> on_success = {};
  std::vector<operation> on_failure = {};

  /// Each of these appends its arguments. On a temporary it returns the transaction by value.
  template <class... Conditions>
  txn& when(Conditions&&... all) & {
    (conditions.push_back(std::forward<Conditions>(all)), ...);
    return *this;
  }

  template <class... Operations>
  txn& then(Operations&&... all) & {
    (on_success.emplace_back(std::forward<Operations>(all)), ...);
    return *this;
  }

  template <class... Operations>
  txn& otherwise(Operations&&... all) & {
    (on_failure.emplace_back(std::forward<Operations>(all)), ...);
    return *this;
  }

  template <class... Conditions>
  txn when(Conditions&&... all) && {
    return std::move(when(std::forward<Conditions>(all)...));
  }

  template <class... Operations>
  txn then(Operations&&... all) && {
    return std::move(then(std::forward<Operations>(all)...));
  }

  template <class... Operations>
  txn otherwise(Operations&&... all) && {
    return std::move(otherwise(std::forward<Operations>(all)...));
  }
};

} // namespace troupe::kv
