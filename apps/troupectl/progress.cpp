#include "apps/troupectl/progress.hpp"

namespace troupe::ctl {

std::string progress_text(std::int64_t done, std::int64_t total, std::string_view what,
                          double seconds) {
  std::string out;
  if (total > 0)
    out = cli::filled_bar(done, total, 40, '=') + " ";
  out += std::to_string(done);
  if (total > 0)
    out += " / " + std::to_string(total);
  out += " " + std::string{what};
  if (seconds > 0)
    out += ", " + std::to_string(static_cast<std::int64_t>(static_cast<double>(done) / seconds))
           + " per second";
  return out;
}

progress::progress(context& it, std::string what)
    : progress_bar(it.err, it.err_is_terminal && !it.how.as_etcdctl() && !it.how.as_etcdutl()),
      what_(std::move(what)) {}

void progress::update(std::int64_t done, std::int64_t total) {
  if (due())
    show(progress_text(done, total, what_, seconds()));
}

} // namespace troupe::ctl
