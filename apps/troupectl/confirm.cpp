#include "apps/troupectl/confirm.hpp"

#include "apps/troupectl/bounded_input.hpp"

#include <fstream>
#include <poll.h>
#include <unistd.h>

namespace troupe::ctl {

bool confirm(context& it, const std::string& question, const std::function<void()>& while_waiting) {
  it.out.flush();
  // A user at a terminal must see the question even if standard error is redirected.
  std::ofstream terminal;
  if (it.in_is_terminal && !it.err_is_terminal) {
    terminal.open("/dev/tty");
    if (!terminal)
      throw command_failed(exit_error, "no terminal to ask for confirmation; use --yes");
  }
  (terminal.is_open() ? terminal : it.err)
    << question << " [y/N] " << (it.in_is_terminal ? "" : "\n") << std::flush;
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  while (while_waiting && it.in.rdbuf()->in_avail() == 0 && poll(&input, 1, 100) <= 0)
    while_waiting();
  std::string answer;
  bounded_input{it.in}.read_until(answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

} // namespace troupe::ctl
