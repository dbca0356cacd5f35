#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <regex>
#include <troupe/mesh/layout.hpp>

#define INSPECT(type, ...)                                                                         \
  template <class Inspector>                                                                       \
  friend typename Inspector::result_type inspect(Inspector& f, type& x) {                          \
    return f(__VA_ARGS__);                                                                         \
  }

namespace troupe::meshes::versions {

struct v1 {
  int from, to;
  INSPECT(v1, x.from, x.to)
};

struct v2 {
  int from, amount;
  INSPECT(v2, x.from, x.amount)
};

struct v3 {
  int from, to;
  INSPECT(v3, x.to, x.from)
};

struct v4 {
  int from;
  unsigned to;
  INSPECT(v4, x.from, x.to)
};

struct v5 {
  int from;
  std::chrono::duration<int> to;
  INSPECT(v5, x.from, x.to)
};

struct v6 {
  int from;
  std::chrono::duration<int, std::milli> to;
  INSPECT(v6, x.from, x.to)
};

/// `v1` on the wire.
struct v7 {
  std::string cache;
  int to = 1, from = 2;
  INSPECT(v7, caf::meta::type_name("v7"), x.from, x.to)
};

template <class T>
class hidden {
  T value_{};
  INSPECT(hidden, x.value_)
};

struct tree {
  unsigned unlisted : 3;
  std::vector<tree> children;
  INSPECT(tree, x.children)
};

struct preset_flags {
  std::vector<bool> flags = {true};
  INSPECT(preset_flags, x.flags)
};

struct local {};

} // namespace troupe::meshes::versions

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::versions::local)

namespace troupe::meshes::versions {
namespace {

/// Returns the layout as if all versions had one name.
template <class T>
std::string unversioned() {
  return std::regex_replace(layout_of<T>(), std::regex{"2v[0-9]"}, "2v0");
}

TEST(mesh_layout, differs_with_the_name_order_type_or_unit_of_a_field) {
  const std::set all{unversioned<v1>(), unversioned<v2>(), unversioned<v3>(),
                     unversioned<v4>(), unversioned<v5>(), unversioned<v6>()};
  EXPECT_EQ(all.size(), 6U);
}

TEST(mesh_layout, ignores_defaults_annotations_and_unlisted_fields) {
  EXPECT_EQ(unversioned<v1>(), unversioned<v7>());
}

TEST(mesh_layout, covers_nested_and_recursive_types) {
  for (const auto& nested : {layout_of<std::vector<v1>>(), layout_of<std::map<int, v1>>(),
                             layout_of<std::array<v1, 2>>(), layout_of<caf::optional<v1>>(),
                             layout_of<caf::variant<int, v1>>(), layout_of<std::tuple<int, v1>>(),
                             layout_of<hidden<v1>>()})
    EXPECT_THAT(nested, testing::HasSubstr("{from:i{}to:i{}}"));
  EXPECT_THAT(layout_of<tree>(), testing::HasSubstr("vector"));
}

TEST(mesh_layout, rejects_fields_that_caf_would_change) {
  EXPECT_THROW(layout_of<preset_flags>(), std::invalid_argument);
  EXPECT_THROW(layout_of<hidden<local>>(), std::invalid_argument);
  EXPECT_THROW(layout_of<std::chrono::duration<long double>>(), std::invalid_argument);
  EXPECT_THROW(layout_of<std::chrono::sys_time<std::chrono::duration<long double>>>(),
               std::invalid_argument);
}

} // namespace
} // namespace troupe::meshes::versions

#undef INSPECT
