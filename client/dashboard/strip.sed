# Removes comments and indentation from a file before it is embedded in kathikond. The lines stay, so
# that line numbers in the browser's console match the source.
s|^ *//.*$||
s|\([;,{]\) // .*|\1|
s|^ *||
s|^/\* .* \*/$||
# Shortens arrow functions, the operators that no message contains, and assignments before any string.
s/(\([a-z_][a-z_]*\)) => /\1=>/g
s/ \(=>\|===\|!==\|&&\|||\) /\1/g
s|^\([^"'`/]*\) = |\1=|
