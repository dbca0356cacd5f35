#include "actors/client/recipes/range_pager.hpp"
#include "actors/client/transport/call_of.hpp"
#include "test/support/text_message.hpp"

#include <gmock/gmock.h>

namespace troupe::clients {
namespace {

pb::RangeResponse page_with_value_of(std::size_t bytes) {
  auto page = test::parse<pb::RangeResponse>("header { revision: 7 } more: true count: 9");
  page.add_kvs()->set_key("b");
  page.mutable_kvs(0)->set_value(std::string(bytes, 'v'));
  return page;
}

TEST(range_pager, continues_after_last_key_at_first_revision) {
  range_pager pager{{kv::between("a", "z")}};
  pager.advance(page_with_value_of(1));
  EXPECT_FALSE(pager.done());
  EXPECT_EQ(pager.request().range.keys.key, std::string("b\0", 2));
  pager.advance(test::parse<pb::RangeResponse>("header { revision: 8 } count: 1 kvs { key: 'c' }"));
  EXPECT_TRUE(pager.done());
  EXPECT_EQ(pager.revision(), 7);
  EXPECT_EQ(pager.count(), 9);
}

TEST(range_pager, asks_for_about_four_mebibytes) {
  range_pager pager{kv::range{}};
  for (const auto& [bytes, limit] : {std::pair{1, 10'000}, {100'000, 41}, {5 << 20, 1}}) {
    pager.advance(page_with_value_of(bytes));
    EXPECT_EQ(pager.request().range.limit, limit);
    pager.advance(wire::range_response{{}, {{"c", std::string(bytes, 'v')}}, true});
    EXPECT_EQ(pager.request().range.limit, limit);
  }
}

TEST(range_pager, keeps_limit_and_revision_of_caller) {
  range_pager pager{{.limit = 3, .revision = 2}};
  EXPECT_EQ(pager.request().range.limit, 3);
  pager.advance(page_with_value_of(1));
  EXPECT_EQ(pager.request().range.limit, 3);
  EXPECT_EQ(pager.revision(), 2);
}

TEST(range_pager, shrinks_page_that_is_too_large) {
  range_pager pager{kv::range{}};
  EXPECT_FALSE(pager.shrink_after(grpc_code::unavailable));
  std::vector<std::int64_t> limits;
  while (pager.shrink_after(grpc_code::resource_exhausted))
    limits.push_back(pager.request().range.limit);
  EXPECT_THAT(limits, testing::ElementsAre(25, 6, 1));
}

} // namespace
} // namespace troupe::clients
