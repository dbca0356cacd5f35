#include "actors/net/tls/certificate_fields.hpp"

#include "actors/net/port/host_and_port.hpp"
#include "actors/net/tls/pem.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <ctime>
#include <fmt/format.h>

namespace troupe::tls {

namespace {

constexpr std::size_t max_described_bytes = 256;

std::string rfc2253(const X509_NAME* name) {
  const auto text = owned(BIO_new(BIO_s_mem()));
  if (!text || X509_NAME_print_ex(text.get(), name, 0, XN_FLAG_RFC2253) <= 0)
    return {};
  return std::string{contents_of(*text)};
}

/// Empty unless there are 4 or 16 bytes.
std::string format_address(std::string_view bytes) {
  constexpr std::string_view mapped_prefix{"\0\0\0\0\0\0\0\0\0\0\xff\xff", 12};
  if (bytes.size() == 16 && bytes.starts_with(mapped_prefix))
    bytes.remove_prefix(mapped_prefix.size());
  char text[INET6_ADDRSTRLEN] = {};
  if (bytes.size() == 4 || bytes.size() == 16)
    inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, &bytes.front(), text, sizeof text);
  return text;
}

} // namespace

certificate_names names_in(const X509& certificate) {
  certificate_names result;
  const auto all = extension_of<GENERAL_NAMES>(certificate, NID_subject_alt_name);
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const auto* name = sk_GENERAL_NAME_value(all.get(), i);
    if (name->type == GEN_DNS)
      result.hosts.emplace_back(bytes_of(name->d.dNSName));
    else if (name->type == GEN_IPADD)
      result.addresses.push_back(format_address(bytes_of(name->d.iPAddress)));
  }
  std::erase(result.addresses, "");
  return result;
}

std::string canonical_address(const std::string& host) {
  const std::string bare{without_brackets(host)};
  return is_ip_literal(bare) ? format_address(bytes_of(owned(a2i_IPADDRESS(bare.c_str())).get()))
                             : "";
}

std::string common_name_of(const X509& certificate) {
  const auto* subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int next = 0; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, last)) >= 0;)
    last = next;
  if (last < 0)
    return {};
  unsigned char* bytes = nullptr;
  const auto size =
    ASN1_STRING_to_UTF8(&bytes, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0)
    return {};
  std::string result{reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size)};
  OPENSSL_free(bytes);
  return result;
}

std::string subject_of(const X509& certificate) {
  return rfc2253(X509_get_subject_name(&certificate));
}

std::string describe(const X509& certificate) {
  constexpr std::size_t max_serial_bytes = 20;
  std::string serial;
  for (const auto byte : bytes_of(X509_get0_serialNumber(&certificate)).substr(0, max_serial_bytes))
    serial += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return fmt::format(R"(subject "{}", serial {}, issuer "{}")",
                     subject_of(certificate).substr(0, max_described_bytes), serial,
                     rfc2253(X509_get_issuer_name(&certificate)).substr(0, max_described_bytes));
}

std::string describe(const certificate_names& names) {
  std::string result;
  for (const auto& host : names.hosts)
    result += ", DNS:" + host;
  for (const auto& address : names.addresses)
    result += ", IP:" + address;
  std::ranges::replace_if(result, [](char each) { return each < ' ' || each > '~'; }, '?');
  if (result.size() > max_described_bytes)
    result.replace(max_described_bytes, std::string::npos, "...");
  return result.empty() ? "no alternative name" : result.substr(2);
}

std::int64_t expiry_of(const X509& certificate) {
  std::tm end{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) == 1 ? timegm(&end) : 0;
}

std::string_view bytes_of(const ASN1_STRING* value) {
  if (value == nullptr)
    return {};
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
          static_cast<std::size_t>(ASN1_STRING_length(value))};
}

std::string_view der_of(const X509_NAME* name) {
  const unsigned char* bytes = nullptr;
  std::size_t size = 0;
  X509_NAME_get0_der(name, &bytes, &size);
  return {reinterpret_cast<const char*>(bytes), size};
}

} // namespace troupe::tls
