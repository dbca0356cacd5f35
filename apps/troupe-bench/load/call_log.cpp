#include "apps/troupe-bench/load/call_log.hpp"

#include "apps/troupe-bench/transport/connection.hpp"

namespace troupe::bench {

call_log::call_log(const std::string& path) : path_{path}, file_{std::fopen(path.c_str(), "we")} {
  if (!file_)
    fail_system("--calls-to " + path);
}

void call_log::record(instant due, nanoseconds took) {
  std::fprintf(file_.get(), "%lld %lld\n", static_cast<long long>(due.time_since_epoch().count()),
               static_cast<long long>(took.count()));
}

void call_log::close() {
  const bool failed = std::ferror(file_.get()) != 0;
  if (std::fclose(file_.release()) != 0 || failed)
    fail_system("--calls-to " + path_);
}

} // namespace troupe::bench
