import { defineConfig } from "vite";

import { firstPicture } from "./tools/first-picture.ts";

export default defineConfig({
  // Works under any path of any server.
  base: "./",
  plugins: [firstPicture],
  // The views' styles are small, and compress better as one file.
  build: { target: "es2023", assetsInlineLimit: 0, cssCodeSplit: false },
  worker: { format: "es" },
});
