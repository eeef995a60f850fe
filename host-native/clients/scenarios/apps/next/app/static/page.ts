// Without `dynamic`, the page reads its key during `next build`.
export { default } from "../page";
