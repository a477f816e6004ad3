// Tests the JSON protocol with the AWS SDK for JavaScript, which verifies the checksum of each body.
/* global process, require */
"use strict";
const assert = require("node:assert/strict");
const {SQS, QueueDoesNotExist, QueueNameExists} = require("@aws-sdk/client-sqs");

const credentials = {accessKeyId: process.env.AWS_ACCESS_KEY_ID, secretAccessKey: process.env.AWS_SECRET_ACCESS_KEY};
const sqs = new SQS({endpoint: process.env.SQS_ENDPOINT, region: "us-east-1", credentials});

async function batchesArriveUnchanged(QueueUrl) {
  const MessageAttributes = {image: {DataType: "Binary", BinaryValue: new Uint8Array([0, 255])}};
  const bodies = Array.from({length: 10}, (_, n) => `ü😀 "${n}"\r\n`);
  const sent = await sqs.sendMessageBatch({QueueUrl, Entries: bodies.map((MessageBody, n) => ({Id: `${n}`, MessageBody, MessageAttributes}))});
  assert.equal(sent.Successful.length, 10);
  const {Messages} = await sqs.receiveMessage({QueueUrl, MaxNumberOfMessages: 10, MessageAttributeNames: ["All"]});
  assert.deepEqual(Messages.map(message => message.Body), bodies);
  assert.deepEqual(Messages[0].MessageAttributes, MessageAttributes);
  const Entries = Messages.map(({ReceiptHandle}, n) => ({Id: `${n}`, ReceiptHandle: n === 0 ? "wrong" : ReceiptHandle}));
  const {Successful, Failed} = await sqs.deleteMessageBatch({QueueUrl, Entries});
  assert.deepEqual([Successful.length, Failed[0].SenderFault], [9, true]);
}

// The SDK's own retry repeats a send whose first response is lost.
async function aRetriedSendMakesOneMessage(QueueUrl) {
  let attempts = 0;
  sqs.middlewareStack.add(next => async request => {
    const response = await next(request);
    if (++attempts === 1) throw Object.assign(new Error("the response is lost"), {code: "ECONNRESET"});
    return response;
  }, {step: "deserialize"});
  await sqs.sendMessage({QueueUrl, MessageBody: "once"});
  assert.equal(attempts, 2);
  const {Attributes} = await sqs.getQueueAttributes({QueueUrl, AttributeNames: ["ApproximateNumberOfMessages"]});
  assert.deepEqual(Attributes, {ApproximateNumberOfMessages: "1"});
}

async function main() {
  const {QueueUrl} = await sqs.createQueue({QueueName: "mail-javascript", Attributes: {VisibilityTimeout: "600"}});
  await assert.rejects(sqs.createQueue({QueueName: "mail-javascript", Attributes: {DelaySeconds: "1"}}), QueueNameExists);
  await batchesArriveUnchanged(QueueUrl);
  await aRetriedSendMakesOneMessage(QueueUrl);
  await sqs.deleteQueue({QueueUrl});
  await assert.rejects(sqs.getQueueUrl({QueueName: "mail-javascript"}), QueueDoesNotExist);
  sqs.destroy();
}

main();
