#include "actors/net/tls/name_constraints.hpp"

#include "actors/net/tls/certificate_fields.hpp"

#include <algorithm>
#include <bitset>
#include <boost/algorithm/string/predicate.hpp>
#include <locale>
#include <vector>

namespace troupe::tls {

namespace {

/// An alternative name, or the base of a subtree.
struct general_name {
  /// GEN_DNS, GEN_IPADD, GEN_EMAIL or GEN_URI; GEN_OTHERNAME for all other kinds.
  int kind = GEN_OTHERNAME;
  std::string value;

  static general_name of(const GENERAL_NAME* name) {
    int kind = 0;
    const void* value = GENERAL_NAME_get0_value(name, &kind);
    if (kind != GEN_DNS && kind != GEN_IPADD && kind != GEN_EMAIL && kind != GEN_URI)
      return {};
    return {kind, std::string{bytes_of(static_cast<const ASN1_STRING*>(value))}};
  }

  bool is_known() const {
    return kind != GEN_OTHERNAME;
  }

  /// The host part of a DNS name, an email address or a URI.
  std::string_view domain() const {
    std::string_view rest = value;
    if (kind == GEN_EMAIL)
      return rest.substr(rest.find('@') + 1);
    if (kind != GEN_URI)
      return rest;
    rest.remove_prefix(rest.find(':') + 1);
    if (!rest.starts_with("//"))
      return {};
    rest = rest.substr(0, rest.find_first_of("/?#", 2)).substr(2);
    rest.remove_prefix(rest.rfind('@') + 1);
    return rest.substr(0, rest.find(':'));
  }
};

std::vector<general_name> alternative_names_of(const X509& certificate) {
  const auto all = extension_of<GENERAL_NAMES>(certificate, NID_subject_alt_name);
  std::vector<general_name> result;
  for (int i = 0; all && i < sk_GENERAL_NAME_num(all.get()); ++i)
    result.push_back(general_name::of(sk_GENERAL_NAME_value(all.get(), i)));
  return result;
}

struct subtree {
  general_name base;
  bool excluded = false;
};

std::vector<subtree> subtrees_of(const X509& ca) {
  std::vector<subtree> result;
  if (const auto all = extension_of<NAME_CONSTRAINTS>(ca, NID_name_constraints))
    for (const auto* list : {all->permittedSubtrees, all->excludedSubtrees})
      for (int i = 0; i < sk_GENERAL_SUBTREE_num(list); ++i)
        result.push_back({general_name::of(sk_GENERAL_SUBTREE_value(list, i)->base),
                          list == all->excludedSubtrees});
  return result;
}

/// Whether `text` is printable and has no empty label. An empty text passes.
bool has_valid_labels(std::string_view text) {
  return !text.starts_with('.') && !text.ends_with('.') && !text.contains("..")
         && std::ranges::all_of(text, [](char each) { return each > ' ' && each <= '~'; });
}

bool is_in_domain(std::string_view name, std::string_view base) {
  return boost::iends_with(name, base, std::locale::classic())
         && (base.empty() || base.starts_with('.') || name.size() == base.size()
             || name[name.size() - base.size() - 1] == '.');
}

bool is_same_domain(std::string_view left, std::string_view right) {
  return left.size() == right.size() && is_in_domain(left, right);
}

/// @pre both are of one kind.
bool covers(const subtree& tree, const general_name& name) {
  const std::string_view base = tree.base.value;
  if (name.kind == GEN_IPADD) {
    const auto size = name.value.size();
    bool inside = base.size() == 2 * size;
    for (std::size_t i = 0; inside && i < size; ++i)
      inside = ((name.value[i] ^ base[i]) & base[size + i]) == 0;
    return inside;
  }
  const auto domain = name.domain();
  if (const auto at = base.find('@'); name.kind == GEN_EMAIL && at != std::string_view::npos)
    return name.value.starts_with(base.substr(0, at + 1))
           && is_same_domain(domain, tree.base.domain());
  // A wildcard is excluded if any host that it matches is.
  const auto dot = base.find('.');
  return is_in_domain(domain, base)
         || (tree.excluded && domain.starts_with("*.") && dot != std::string_view::npos
             && is_same_domain(domain.substr(1), base.substr(dot)));
}

bool permits(const std::vector<subtree>& trees, const general_name& name) {
  bool restricted = false;
  bool listed = false;
  for (const auto& tree : trees) {
    if (tree.base.kind != name.kind)
      continue;
    const bool covered = covers(tree, name);
    if (covered && tree.excluded)
      return false;
    restricted = restricted || !tree.excluded;
    listed = listed || covered;
  }
  return listed || !restricted;
}

/// Returns the IPv4 form of an IPv4-mapped address, and any other name unchanged. Go accepts a
/// certificate for that form, but does not apply the constraints to it.
general_name unmapped(general_name name) {
  constexpr std::string_view prefix{"\0\0\0\0\0\0\0\0\0\0\xff\xff", 12};
  if (name.kind == GEN_IPADD && name.value.starts_with(prefix))
    name.value.erase(0, prefix.size());
  return name;
}

/// Under a CA with any constraint, Go refuses a name that it could not compare with one.
bool is_comparable(const general_name& name) {
  const std::string domain{name.domain()};
  const auto at = name.value.find('@');
  if (name.kind == GEN_EMAIL
      && (at == 0 || at == std::string::npos || !has_valid_labels(name.value.substr(0, at))))
    return false;
  if (name.kind == GEN_URI
      && (domain.empty() || domain.starts_with('[') || !canonical_address(domain).empty()))
    return false;
  return name.kind == GEN_IPADD || has_valid_labels(domain);
}

bool is_well_formed_name(const general_name& name) {
  if (name.kind == GEN_IPADD)
    return name.value.size() == 4 || name.value.size() == 16;
  return std::ranges::all_of(name.value, [](unsigned char each) { return each < 128; })
         && (name.kind != GEN_URI || has_valid_labels(name.domain()));
}

bool is_well_formed_base(const general_name& base) {
  const std::string_view value = base.value;
  if (base.kind != GEN_IPADD)
    return value != "." && !value.starts_with('@')
           && has_valid_labels(value.substr(value.starts_with('.') ? 1 : 0))
           && (base.kind != GEN_URI || canonical_address(base.value).empty());
  std::string mask;
  for (const auto byte : value.substr(value.size() / 2))
    mask += std::bitset<8>{static_cast<unsigned char>(byte)}.to_string();
  return (value.size() == 8 || value.size() == 32) && !mask.contains("01");
}

} // namespace

bool permits_names_of(const X509& ca, const X509& certificate) {
  const auto trees = subtrees_of(ca);
  return trees.empty()
         || std::ranges::all_of(alternative_names_of(certificate), [&](const auto& name) {
              return !name.is_known()
                     || (is_comparable(name) && permits(trees, name)
                         && permits(trees, unmapped(name)));
            });
}

bool has_supported_names(const X509& certificate) {
  const auto find = [&](int nid) {
    return X509_get_ext(&certificate, X509_get_ext_by_NID(&certificate, nid, -1));
  };
  const auto is_critical = [&](int nid) { return X509_EXTENSION_get_critical(find(nid)) == 1; };
  const auto names = alternative_names_of(certificate);
  const auto trees = subtrees_of(certificate);
  return std::ranges::all_of(names, is_well_formed_name)
         && (!is_critical(NID_subject_alt_name)
             || std::ranges::any_of(names, &general_name::is_known))
         && (find(NID_name_constraints) == nullptr || !trees.empty())
         && std::ranges::all_of(trees, [&](const subtree& tree) {
              return tree.base.is_known() ? is_well_formed_base(tree.base)
                                          : !is_critical(NID_name_constraints);
            });
}

} // namespace troupe::tls
