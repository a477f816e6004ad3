<?php
// A shop that uses plain HTTP, and tries one node after another. Usage: shop.php order|view QUEUE buggy|corrected
[, $page, $queue, $version] = $argv;
$options = ['method' => 'POST', 'timeout' => 0.3, 'header' => ['Content-Type: application/json'],
    'content' => json_encode(['worker' => $page, 'queue' => $queue])];

// Without a key, each retry ships the order again.
if ($page == 'order' && $version == 'corrected') $options['header'][] = "Idempotency-Key: $queue";
// The page waits almost forever for an optional job.
if ($page == 'view' && $version == 'buggy') $options['timeout'] = 86400;
// The test ends these waits, so that each order is stored first, however slow the machine is.
if ($page == 'order') $options['timeout'] = 86400;

foreach (explode(',', getenv('KATHIKON_URL')) as $node) {
    if (@file_get_contents("$node/v1/jobs", context: stream_context_create(['http' => $options])) !== false) break;
}
echo "served\n";
