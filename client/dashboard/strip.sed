# Removes comments and indentation from a file before it is embedded in kathikond. The lines stay, so
# that line numbers in the browser's console match the source.
s|^ *//.*$||
s|\([;,{]\) // .*|\1|
s|^ *||
