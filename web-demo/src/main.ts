import { App } from "./shell/app";

customElements.define("nori-app", App);
