#include "apps/troupe-bench/scenarios/object_lister.hpp"

#include "storage/mvcc/key_range.hpp"

#include <algorithm>
#include <utility>

namespace troupe::bench {

object_lister::object_lister(event_loop& loop, const object_source& objects,
                             std::uint64_t keys_per_page, std::string suffix)
    : loop_{loop}, objects_{objects}, keys_per_page_{keys_per_page}, suffix_{std::move(suffix)},
      end_{mvcc::prefix_end(objects.prefix())} {}

void object_lister::list_in_pages(connection& over, std::int64_t revision) {
  const auto begin = clock::now();
  list seen{.last_key = objects_.prefix(), .revision = revision};
  std::string request;
  do {
    encode_page(seen.last_key + '\0', end_, keys_per_page_, seen.revision, request);
    require_ok(call(loop_, over, rpc_method::kv_range, request,
                    [&](std::string_view page) { append(decoder_.range(page), seen); }),
               "a page of a list");
  } while (seen.more && seen.valid);
  times_["paged list"].record(clock::now() - begin);
  lists_.push_back(seen);
}

void object_lister::list_as_stream(connection& over) {
  const auto begin = clock::now();
  list seen{.last_key = objects_.prefix()};
  std::string request;
  encode_page(objects_.prefix(), end_, 0, 0, request);
  const auto end = call(loop_, over, rpc_method::kv_range_stream, request,
                        [&](std::string_view chunk) { append(decoder_.range_chunk(chunk), seen); });
  if (end.code == grpc_code::unimplemented)
    return list_in_pages(over);
  require_ok(end, "RangeStream");
  times_["streamed list"].record(clock::now() - begin);
  lists_.push_back(seen);
}

void object_lister::count(connection& over) {
  const auto begin = clock::now();
  counts_.push_back(count_keys(loop_, over, objects_.prefix()));
  times_["count"].record(clock::now() - begin);
}

void object_lister::finish(outcome& to) const {
  for (const auto& [name, times] : times_)
    to.figures.add(name + suffix_, times);
  const auto checks = "checks" + suffix_;
  to.figures.add(checks, "lists", unit::count, static_cast<double>(lists_.size()));
  add_faults(to, checks, "wrong lists", std::ranges::count_if(lists_, [&](const list& each) {
               return !each.valid || each.revision == 0 || each.count != each.digest.keys
                      || each.digest != objects_.digest_at(each.revision);
             }));
  add_faults(to, checks, "wrong counts", std::ranges::count_if(counts_, [&](key_count each) {
               return each.keys != objects_.digest_at(each.revision).keys;
             }));
}

void object_lister::append(const range_answer* part, list& to) const {
  if (part == nullptr || (part->more && part->kvs.empty()))
    throw run_failed("the server sent an invalid range response");
  for (const auto& each : part->kvs) {
    to.valid = to.valid && each.key > to.last_key && objects_.has_expected_value(each);
    to.last_key = each.key;
    to.digest.replace(0, each.mod_revision);
  }
  to.more = part->more;
  if (to.revision == 0)
    to.revision = part->revision;
  if (to.count == 0)
    to.count = part->count;
}

} // namespace troupe::bench
