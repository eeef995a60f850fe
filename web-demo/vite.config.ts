import { defineConfig } from "vite";

import { firstPicture } from "./tools/first-picture.ts";

export default defineConfig({
  // Works under any path of any server.
  base: "./",
  plugins: [firstPicture],
  build: { target: "es2023", assetsInlineLimit: 0 },
  worker: { format: "es" },
});
