import "../kit/theme.css";
import "./style.css";
import "./health/style.css";
import "./traffic/style.css";
import "./keys/style.css";

import { App } from "./app";

customElements.define("nori-live", App);
