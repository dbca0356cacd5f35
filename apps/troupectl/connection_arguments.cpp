#include "apps/troupectl/connection_arguments.hpp"

#include "apps/troupectl/globals.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <cstdlib>

namespace troupe::ctl {

std::string connection_arguments(context& it) {
  std::string words;
  for (const auto& each : global_flags()) {
    // A flag is refused if its variable is set too.
    const char* variable = std::getenv(variable_of(each).c_str());
    if (!it.flags().given(each.name) || (variable != nullptr && *variable != '\0')
        || each.name == "password" || each.name == "auth-jwt-token")
      continue;
    const auto& value = it.flags().text(each.name);
    words += " --" + std::string{each.name} + "="
             + shell_word(each.name == "user" ? value.substr(0, value.find(':')) : value);
  }
  return words;
}

} // namespace troupe::ctl
