#pragma once

#include "apps/troupe/flags/settings.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::options {

/// etcd's feature gates, as set by --feature-gates and by the deprecated flags that they replace.
class feature_gates {
public:
  /// @throws option_error (1) for an unknown gate or a bad value, in etcd's words.
  explicit feature_gates(const settings& given);

  /// @pre the gate is off by default.
  bool is_on(std::string_view name) const;

  /// Returns the gates that are set but change nothing.
  std::vector<std::string> without_effect() const;

  /// Returns whether this deprecated flag sets a gate.
  static bool is_set_by(std::string_view flag_name);

private:
  std::map<std::string, bool, std::less<>> values_;
};

} // namespace troupe::options
