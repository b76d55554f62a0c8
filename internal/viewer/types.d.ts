// What browsers know and TypeScript 4.8, that of Debian, does not.
declare class DecompressionStream {
	constructor(format: "gzip");
	readonly readable: ReadableStream<Uint8Array>;
	readonly writable: WritableStream<Uint8Array>;
}
interface Array<T> {
	findLast(holds: (item: T) => boolean): T | undefined;
}
