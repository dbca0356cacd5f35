#pragma once

#include <caf/deserializer.hpp>
#include <caf/error.hpp>
#include <caf/serializer.hpp>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <troupe/lab/fields.hpp>
#include <troupe/mesh/layout.hpp>

namespace troupe::lab {

namespace detail {

class node_runtime;

} // namespace detail

/// A node's stable storage: simulated in a run, and a directory in a real process. Cheap to copy.
///
/// Reads see all earlier writes, but a crash loses the writes since the last `sync`. A crash during
/// `sync` keeps any subset of them. An I/O error throws `std::runtime_error` and crashes the node,
/// even if it is caught.
///
/// Values and files have separate names: 1 to 100 letters, digits, `_`, `-` and `.`, not starting
/// with `.`. Any other name throws `std::invalid_argument`.
class disk {
public:
  explicit disk(detail::node_runtime& node) : node_{&node} {}

  /// Replaces a value, which CAF must be able to inspect. Atomic: after a crash, `load` returns the
  /// old value or the new one.
  template <class T>
  void save(const std::string& name, const T& value) const {
    // A serializer takes mutable references, but only reads them.
    if constexpr (detail::inspectable<T>)
      save_with(name, meshes::layout_of<T>(),
                [&](caf::serializer& sink) { return sink(const_cast<T&>(value)); });
  }

  /// Returns the saved value, if there is one.
  /// @throws std::invalid_argument if it was saved as another type, or with other fields.
  template <class T>
  std::optional<T> load(const std::string& name) const {
    if constexpr (detail::inspectable<T>)
      if (T value{}; load_with(name, meshes::layout_of<T>(),
                               [&](caf::deserializer& source) { return source(value); }))
        return value;
    return std::nullopt;
  }

  /// Writes to a file, and creates it if necessary. Not atomic: after a crash during `sync`, any of
  /// the written bytes may be missing, zero, old or corrupt. The other bytes stay intact.
  /// @throws std::invalid_argument if `offset` is beyond the end of the file.
  void write(const std::string& name, std::size_t offset, std::string_view bytes) const;

  /// The same as `write` at the end of the file.
  void append(const std::string& name, std::string_view bytes) const;

  /// Shortens a file to at most `size` bytes. Atomic.
  void truncate(const std::string& name, std::size_t size) const;

  /// Returns the contents of a file; empty if it does not exist.
  std::string read(const std::string& name) const;

  /// Makes all earlier writes durable. Takes no simulated time.
  void sync() const;

private:
  void save_with(const std::string& name, std::string_view layout,
                 const std::function<caf::error(caf::serializer&)>& serialize) const;
  bool load_with(const std::string& name, std::string_view layout,
                 const std::function<caf::error(caf::deserializer&)>& deserialize) const;

  detail::node_runtime* node_;
};

} // namespace troupe::lab
