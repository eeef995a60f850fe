import "../kit/theme.css";
import "./style.css";

import { Live } from "./view";

customElements.define("nori-live", Live);
