#pragma once

#include <string>
#include <vector>

/// A fuzz target defines this to start from the output of our own encoders. The seeds are written
/// to the first directory on the command line.
///
/// In such a target every CRC-32C is 0, so that a changed input gets past its checksums.
std::vector<std::string> encoded_seeds();
