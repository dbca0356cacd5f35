// Puts one key. Usage: client_only ENDPOINT KEY VALUE

#include <troupe/client.hpp>
#include <troupe/log.hpp>

int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  troupe::disable_log();
  troupe::client::connect({.endpoints = {argv[1]}}).put(argv[2], argv[3]);
}
