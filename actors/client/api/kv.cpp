#include "storage/mvcc/key_range.hpp"

#include <troupe/kv.hpp>

namespace troupe::kv {

key_range prefix(std::string_view text) {
  auto result = between(text, {});
  result.range_end = mvcc::prefix_end(std::string{text});
  return result;
}

key_range between(std::string_view first, std::string_view end) {
  // In etcd's API one zero byte stands for both the lowest key and no upper limit.
  constexpr std::string_view unlimited{"\0", 1};
  key_range result{first.empty() ? unlimited : first};
  result.range_end = end.empty() ? unlimited : end;
  return result;
}

void changes::apply_to(std::map<std::string, std::string>& copy) const {
  if (reset)
    copy.clear();
  for (const auto& change : events) {
    if (change.deleted)
      copy.erase(change.current.key);
    else
      copy.insert_or_assign(change.current.key, change.current.value);
  }
}

} // namespace troupe::kv
