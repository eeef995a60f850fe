/** Repeats the tests that depend on the transport, with the one for a process without WebAssembly. */

Reflect.deleteProperty(WebAssembly, "Memory");

await import("./abort.test.ts");
await import("./failures.test.ts");
await import("./silence.test.ts");
await import("./transport.test.ts");

export {};
