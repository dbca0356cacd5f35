#pragma once

#include <caf/error.hpp>
#include <caf/optional.hpp>
#include <caf/type_nr.hpp>
#include <caf/variant.hpp>
#include <map>
#include <ranges>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <troupe/mesh/std_inspect.hpp>
#include <tuple>
#include <typeindex>
#include <utility>
#include <vector>

/// Internal: describes the fields of a type, so that another program can tell if its own differ.
namespace troupe::meshes {

/// Returns nothing for a class with private fields, or with fields in several of its bases.
template <class T>
constexpr auto fields_of([[maybe_unused]] const T& value) {
#if __has_builtin(__builtin_structured_binding_size) // Clang has it from version 21.
  if constexpr (requires { __builtin_structured_binding_size(T); }) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
    const auto& [... fields] = value;
#pragma GCC diagnostic pop
    return std::tie(fields...);
  } else
#endif
    return std::tuple{};
}

/// Gives the fields of any type constant addresses, whose names the compiler prints.
template <class T>
union unconstructed {
  constexpr ~unconstructed() {} // NOLINT(modernize-use-equals-default): that would delete it.
  char none = 0;
  T value;
};

template <class T>
inline constexpr unconstructed<T> specimen{};

template <auto Field>
auto name_of_field() {
  const std::string_view text = __PRETTY_FUNCTION__; // Ends in "::name)]" or ".name]".
  const auto path = text.substr(0, text.find_last_not_of(")]") + 1);
  return path.substr(path.find_last_of(":.") + 1);
}

/// A CAF inspector that lists the name and type of each serialized field, at any depth.
class layout_inspector {
public:
  using result_type = caf::error;
  static constexpr bool reads_state = true;
  static constexpr bool writes_state = false;

  std::string text;

  static caf::execution_unit* context() {
    return nullptr;
  }

  template <class... Ts>
  caf::error operator()(const Ts&... fields) {
    (add_field(fields), ...);
    return {};
  }

  template <template <class...> class List, class... Ts>
  void add_types(std::type_identity<List<Ts...>>) {
    (add_type<std::remove_cvref_t<Ts>>(), ...);
  }

private:
  template <class T>
  void add_type() {
    if constexpr (std::is_default_constructible_v<T>)
      // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): only the type is used.
      if (T value{}; seen_.insert(typeid(T)).second)
        return add_field(value);
    text += typeid(T).name();
  }

  template <class T>
  void add_field(const T& value) {
    if constexpr (!caf::meta::is_annotation<T>::value) {
      require_lossless(value);
      text += std::string{names_[std::addressof(value)]} + ':' + typeid(T).name() + '{';
      auto outer = std::exchange(names_, {});
      add_parts(const_cast<T&>(value));
      names_ = std::move(outer);
      text += '}';
    }
  }

  template <class T>
  void add_parts(T& value) {
    constexpr bool has_inspect = requires { inspect(*this, value); };
    if constexpr (is_one_of<T, std::pair, std::tuple, caf::optional, caf::variant>
                  || (is_one_of<T, std::optional, std::variant> && !has_inspect)) {
      add_types(std::type_identity<T>{});
    } else if constexpr (std::ranges::range<T> && !has_inspect) {
      add_type<std::ranges::range_value_t<T>>();
    } else if constexpr (caf::type_nr<T>::value == 0) {
      add_names(value, std::make_index_sequence<std::tuple_size_v<decltype(fields_of(value))>>{});
      if constexpr (has_inspect)
        inspect(*this, value);
      else
        std::apply(*this, fields_of(value));
    }
  }

  /// Adds none for a type with a bit-field or a reference, which has no constant address.
  template <class T, std::size_t... Is>
  void add_names(const T& value, std::index_sequence<Is...>) {
    if constexpr ((requires { name_of_field<&get<Is>(fields_of(specimen<T>.value))>(); } && ...))
      names_ = {
        {&get<Is>(fields_of(value)), name_of_field<&get<Is>(fields_of(specimen<T>.value))>()}...};
  }

  /// CAF changes these values in templates that a serializer cannot override.
  template <class T>
  static void require_lossless(const T& value) {
    const char* remedy = nullptr;
    if constexpr (caf::allowed_unsafe_message_type<T>::value)
      remedy = "a field of an unsafe message type; leave it out of inspect";
    else if constexpr (std::is_same_v<T, std::vector<bool>>)
      remedy = value.empty() ? nullptr : "a vector<bool> with a default value; remove the default";
    else if constexpr (requires { requires std::is_same_v<typename T::rep, long double>; })
      remedy = "a duration of long double; use double";
    if (remedy != nullptr)
      throw std::invalid_argument{std::string{"CAF cannot serialize "} + remedy};
  }

  /// The fields of the struct that is being inspected.
  std::map<const void*, std::string_view> names_;
  /// Ends the recursion of a type that contains itself.
  std::set<std::type_index> seen_;
};

/// The result is stored and sent as a hash, so it must be the same in every release.
/// @throws std::invalid_argument if a value of these types could arrive changed.
template <class... Ts>
const std::string& layout_of() {
  static const auto text = [] {
    layout_inspector inspector;
    inspector.add_types(std::type_identity<caf::detail::type_list<Ts...>>{});
    return inspector.text;
  }();
  return text;
}

} // namespace troupe::meshes
