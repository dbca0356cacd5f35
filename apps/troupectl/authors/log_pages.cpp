#include "apps/troupectl/authors/log_pages.hpp"

#include "apps/troupectl/connection/own_call.hpp"
#include "messages/stamp.hpp"

namespace troupe::ctl {

troupepb::LogResponse for_each_log_entry(client& server, const paged_range& keys,
                                         std::int64_t first, std::int64_t last, bool needs_authors,
                                         const std::function<void(troupepb::LogEntry&)>& visit) {
  troupepb::LogRequest request;
  request.set_key(keys.key);
  request.set_range_end(keys.end);
  request.set_start_revision(first);
  request.set_end_revision(last);
  for (std::int64_t previous = 0;;) {
    auto page =
      call_own<troupepb::LogResponse>(server, rpc_method::keys_log, request, "log of changes");
    if (needs_authors && !page.shows_authors())
      throw command_failed(exit_error, "permission denied: --by needs the role root");
    for (auto& entry : *page.mutable_entries())
      visit(entry);
    if (last == 0)
      last = page.header().revision();
    if (request.start_revision() == first && request.skip() == 0)
      previous = page.previous_revision();
    if (page.next_revision() == 0) {
      page.set_previous_revision(previous);
      page.mutable_header()->set_revision(last);
      return page;
    }
    request.set_start_revision(page.next_revision());
    request.set_skip(page.next_skip());
    request.set_end_revision(last);
  }
}

bool is_by(const troupepb::Author& author, const std::string& who) {
  const auto is_name = [&](std::size_t size) {
    return author.name() == who.substr(0, std::min(size, stamp::max_name_bytes));
  };
  return is_name(who.size()) || author.address() == who
         || (who.ends_with("@" + author.address()) && is_name(who.rfind('@')));
}

} // namespace troupe::ctl
