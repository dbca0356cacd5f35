#include "apps/troupectl/password.hpp"

#include "apps/troupectl/bounded_input.hpp"
#include "storage/fs/text_file.hpp"

#include <array>
#include <csignal>
#include <istream>
#include <ostream>
#include <termios.h>
#include <unistd.h>

namespace troupe::ctl {

namespace {

/// Turns off the echo of the terminal on standard input while it lives. One at a time.
class hidden_input {
public:
  hidden_input() : active_{tcgetattr(STDIN_FILENO, &saved) == 0} {
    if (!active_)
      return;
    sigset_t handled;
    sigemptyset(&handled);
    for (std::size_t i = 0; i < signals.size(); ++i) {
      sigaddset(&handled, signals[i]);
      sigaction(signals[i], nullptr, &previous_actions_[i]);
      // A suspended job would resume with the shell's settings, which echo.
      if (previous_actions_[i].sa_handler != SIG_IGN)
        std::signal(signals[i], signals[i] == SIGTSTP ? SIG_IGN : restore_and_raise);
    }
    pthread_sigmask(SIG_UNBLOCK, &handled, &previous_mask_); // see keep_signals()
    auto hidden = saved;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO | ECHONL);
    tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
  }

  ~hidden_input() {
    if (!active_)
      return;
    tcsetattr(STDIN_FILENO, TCSANOW, &saved);
    pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr);
    for (std::size_t i = 0; i < signals.size(); ++i)
      sigaction(signals[i], &previous_actions_[i], nullptr);
  }

  hidden_input(const hidden_input&) = delete;
  hidden_input& operator=(const hidden_input&) = delete;

private:
  static void restore_and_raise(int number) {
    // TCSAFLUSH discards a half-typed password, which the shell would read otherwise.
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &saved);
    std::signal(number, SIG_DFL);
    std::raise(number);
  }

  static constexpr std::array signals{SIGINT, SIGTERM, SIGQUIT, SIGHUP, SIGTSTP};
  static inline termios saved{};

  bool active_;
  std::array<struct sigaction, signals.size()> previous_actions_{};
  sigset_t previous_mask_{};
};

} // namespace

std::string read_password(context& it) try {
  std::string line;
  bounded_input{it.in}.read_until(line);
  if (line.ends_with('\r'))
    line.pop_back();
  return it.how.as_etcdctl() ? line : parse_password(line);
} catch (const std::range_error& error) {
  throw command_failed(exit_bad_arguments,
                       std::string{"cannot read a password from standard input: "} + error.what());
}

std::string ask_password(context& it, std::string_view prompt) {
  auto& out = it.how.as_etcdctl() ? it.out : it.err;
  std::optional<hidden_input> hidden;
  if (it.in_is_terminal)
    hidden.emplace();
  out << prompt << std::flush;
  it.in.peek(); // waits for the line, so that an error follows the newline
  hidden.reset();
  out << '\n' << std::flush;
  return read_password(it);
}

std::shared_ptr<auth_session> session_of(context& it, std::string user, std::string password,
                                         std::string_view prompt) {
  if (needs_prompt(user, password)) {
    password = ask_password(it, prompt);
  } else if (const auto colon = user.find(':'); password.empty() && colon != user.npos) {
    password = user.substr(colon + 1);
    user.resize(colon);
  }
  if (user.empty() || password.empty())
    return nullptr;
  return std::make_shared<auth_session>(std::move(user), std::move(password));
}

} // namespace troupe::ctl
