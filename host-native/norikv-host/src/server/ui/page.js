/**
* @license
* Copyright 2019 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var e=globalThis,t=e.ShadowRoot&&(e.ShadyCSS===void 0||e.ShadyCSS.nativeShadow)&&`adoptedStyleSheets`in Document.prototype&&`replace`in CSSStyleSheet.prototype,n=Symbol(),r=new WeakMap,i=class{constructor(e,t,r){if(this._$cssResult$=!0,r!==n)throw Error("CSSResult is not constructable. Use `unsafeCSS` or `css` instead.");this.cssText=e,this.t=t}get styleSheet(){let e=this.o,n=this.t;if(t&&e===void 0){let t=n!==void 0&&n.length===1;t&&(e=r.get(n)),e===void 0&&((this.o=e=new CSSStyleSheet).replaceSync(this.cssText),t&&r.set(n,e))}return e}toString(){return this.cssText}},a=e=>new i(typeof e==`string`?e:e+``,void 0,n),o=(n,r)=>{if(t)n.adoptedStyleSheets=r.map(e=>e instanceof CSSStyleSheet?e:e.styleSheet);else for(let t of r){let r=document.createElement(`style`),i=e.litNonce;i!==void 0&&r.setAttribute(`nonce`,i),r.textContent=t.cssText,n.appendChild(r)}},s=t?e=>e:e=>e instanceof CSSStyleSheet?(e=>{let t=``;for(let n of e.cssRules)t+=n.cssText;return a(t)})(e):e,{is:c,defineProperty:l,getOwnPropertyDescriptor:u,getOwnPropertyNames:d,getOwnPropertySymbols:f,getPrototypeOf:p}=Object,m=globalThis,ee=m.trustedTypes,te=ee?ee.emptyScript:``,ne=m.reactiveElementPolyfillSupport,h=(e,t)=>e,re={toAttribute(e,t){
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
switch(t){case Boolean:e=e?te:null;break;case Object:case Array:e=e==null?e:JSON.stringify(e)}return e},fromAttribute(e,t){let n=e;switch(t){case Boolean:n=e!==null;break;case Number:n=e===null?null:Number(e);break;case Object:case Array:try{n=JSON.parse(e)}catch{n=null}}return n}},ie=(e,t)=>!c(e,t),ae={attribute:!0,type:String,converter:re,reflect:!1,useDefault:!1,hasChanged:ie};Symbol.metadata??=Symbol(`metadata`),m.litPropertyMetadata??=new WeakMap;var g=class extends HTMLElement{static addInitializer(e){this._$Ei(),(this.l??=[]).push(e)}static get observedAttributes(){return this.finalize(),this._$Eh&&[...this._$Eh.keys()]}static createProperty(e,t=ae){if(t.state&&(t.attribute=!1),this._$Ei(),this.prototype.hasOwnProperty(e)&&((t=Object.create(t)).wrapped=!0),this.elementProperties.set(e,t),!t.noAccessor){let n=Symbol(),r=this.getPropertyDescriptor(e,n,t);r!==void 0&&l(this.prototype,e,r)}}static getPropertyDescriptor(e,t,n){let{get:r,set:i}=u(this.prototype,e)??{get(){return this[t]},set(e){this[t]=e}};return{get:r,set(t){let a=r?.call(this);i?.call(this,t),this.requestUpdate(e,a,n)},configurable:!0,enumerable:!0}}static getPropertyOptions(e){return this.elementProperties.get(e)??ae}static _$Ei(){if(this.hasOwnProperty(h(`elementProperties`)))return;let e=p(this);e.finalize(),e.l!==void 0&&(this.l=[...e.l]),this.elementProperties=new Map(e.elementProperties)}static finalize(){if(this.hasOwnProperty(h(`finalized`)))return;if(this.finalized=!0,this._$Ei(),this.hasOwnProperty(h(`properties`))){let e=this.properties,t=[...d(e),...f(e)];for(let n of t)this.createProperty(n,e[n])}let e=this[Symbol.metadata];if(e!==null){let t=litPropertyMetadata.get(e);if(t!==void 0)for(let[e,n]of t)this.elementProperties.set(e,n)}this._$Eh=new Map;for(let[e,t]of this.elementProperties){let n=this._$Eu(e,t);n!==void 0&&this._$Eh.set(n,e)}this.elementStyles=this.finalizeStyles(this.styles)}static finalizeStyles(e){let t=[];if(Array.isArray(e)){let n=new Set(e.flat(1/0).reverse());for(let e of n)t.unshift(s(e))}else e!==void 0&&t.push(s(e));return t}static _$Eu(e,t){let n=t.attribute;return!1===n?void 0:typeof n==`string`?n:typeof e==`string`?e.toLowerCase():void 0}constructor(){super(),this._$Ep=void 0,this.isUpdatePending=!1,this.hasUpdated=!1,this._$Em=null,this._$Ev()}_$Ev(){this._$ES=new Promise(e=>this.enableUpdating=e),this._$AL=new Map,this._$E_(),this.requestUpdate(),this.constructor.l?.forEach(e=>e(this))}addController(e){(this._$EO??=new Set).add(e),this.renderRoot!==void 0&&this.isConnected&&e.hostConnected?.()}removeController(e){this._$EO?.delete(e)}_$E_(){let e=new Map,t=this.constructor.elementProperties;for(let n of t.keys())this.hasOwnProperty(n)&&(e.set(n,this[n]),delete this[n]);e.size>0&&(this._$Ep=e)}createRenderRoot(){let e=this.shadowRoot??this.attachShadow(this.constructor.shadowRootOptions);return o(e,this.constructor.elementStyles),e}connectedCallback(){this.renderRoot??=this.createRenderRoot(),this.enableUpdating(!0),this._$EO?.forEach(e=>e.hostConnected?.())}enableUpdating(e){}disconnectedCallback(){this._$EO?.forEach(e=>e.hostDisconnected?.())}attributeChangedCallback(e,t,n){this._$AK(e,n)}_$ET(e,t){let n=this.constructor.elementProperties.get(e),r=this.constructor._$Eu(e,n);if(r!==void 0&&!0===n.reflect){let i=(n.converter?.toAttribute===void 0?re:n.converter).toAttribute(t,n.type);this._$Em=e,i==null?this.removeAttribute(r):this.setAttribute(r,i),this._$Em=null}}_$AK(e,t){let n=this.constructor,r=n._$Eh.get(e);if(r!==void 0&&this._$Em!==r){let e=n.getPropertyOptions(r),i=typeof e.converter==`function`?{fromAttribute:e.converter}:e.converter?.fromAttribute===void 0?re:e.converter;this._$Em=r;let a=i.fromAttribute(t,e.type);this[r]=a??this._$Ej?.get(r)??a,this._$Em=null}}requestUpdate(e,t,n,r=!1,i){if(e!==void 0){let a=this.constructor;if(!1===r&&(i=this[e]),n??=a.getPropertyOptions(e),!((n.hasChanged??ie)(i,t)||n.useDefault&&n.reflect&&i===this._$Ej?.get(e)&&!this.hasAttribute(a._$Eu(e,n))))return;this.C(e,t,n)}!1===this.isUpdatePending&&(this._$ES=this._$EP())}C(e,t,{useDefault:n,reflect:r,wrapped:i},a){n&&!(this._$Ej??=new Map).has(e)&&(this._$Ej.set(e,a??t??this[e]),!0!==i||a!==void 0)||(this._$AL.has(e)||(this.hasUpdated||n||(t=void 0),this._$AL.set(e,t)),!0===r&&this._$Em!==e&&(this._$Eq??=new Set).add(e))}async _$EP(){this.isUpdatePending=!0;try{await this._$ES}catch(e){Promise.reject(e)}let e=this.scheduleUpdate();return e!=null&&await e,!this.isUpdatePending}scheduleUpdate(){return this.performUpdate()}performUpdate(){if(!this.isUpdatePending)return;if(!this.hasUpdated){if(this.renderRoot??=this.createRenderRoot(),this._$Ep){for(let[e,t]of this._$Ep)this[e]=t;this._$Ep=void 0}let e=this.constructor.elementProperties;if(e.size>0)for(let[t,n]of e){let{wrapped:e}=n,r=this[t];!0!==e||this._$AL.has(t)||r===void 0||this.C(t,void 0,n,r)}}let e=!1,t=this._$AL;try{e=this.shouldUpdate(t),e?(this.willUpdate(t),this._$EO?.forEach(e=>e.hostUpdate?.()),this.update(t)):this._$EM()}catch(t){throw e=!1,this._$EM(),t}e&&this._$AE(t)}willUpdate(e){}_$AE(e){this._$EO?.forEach(e=>e.hostUpdated?.()),this.hasUpdated||(this.hasUpdated=!0,this.firstUpdated(e)),this.updated(e)}_$EM(){this._$AL=new Map,this.isUpdatePending=!1}get updateComplete(){return this.getUpdateComplete()}getUpdateComplete(){return this._$ES}shouldUpdate(e){return!0}update(e){this._$Eq&&=this._$Eq.forEach(e=>this._$ET(e,this[e])),this._$EM()}updated(e){}firstUpdated(e){}};g.elementStyles=[],g.shadowRootOptions={mode:`open`},g[h(`elementProperties`)]=new Map,g[h(`finalized`)]=new Map,ne?.({ReactiveElement:g}),(m.reactiveElementVersions??=[]).push(`2.1.2`);
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var _=globalThis,oe=e=>e,v=_.trustedTypes,se=v?v.createPolicy(`lit-html`,{createHTML:e=>e}):void 0,ce=`$lit$`,y=`lit$${Math.random().toFixed(9).slice(2)}$`,le=`?`+y,ue=`<${le}>`,b=document,x=()=>b.createComment(``),S=e=>e===null||typeof e!=`object`&&typeof e!=`function`,C=Array.isArray,de=e=>C(e)||typeof e?.[Symbol.iterator]==`function`,w=`[ 	
\f\r]`,T=/<(?:(!--|\/[^a-zA-Z])|(\/?[a-zA-Z][^>\s]*)|(\/?$))/g,fe=/-->/g,pe=/>/g,E=RegExp(`>|${w}(?:([^\\s"'>=/]+)(${w}*=${w}*(?:[^ \t\n\f\r"'\`<>=]|("|')|))|$)`,`g`),me=/'/g,he=/"/g,ge=/^(?:script|style|textarea|title)$/i,_e=e=>(t,...n)=>({_$litType$:e,strings:t,values:n}),D=_e(1),O=_e(2),k=Symbol.for(`lit-noChange`),A=Symbol.for(`lit-nothing`),ve=new WeakMap,j=b.createTreeWalker(b,129);function ye(e,t){if(!C(e)||!e.hasOwnProperty(`raw`))throw Error(`invalid template strings array`);return se===void 0?t:se.createHTML(t)}var be=(e,t)=>{let n=e.length-1,r=[],i,a=t===2?`<svg>`:t===3?`<math>`:``,o=T;for(let t=0;t<n;t++){let n=e[t],s,c,l=-1,u=0;for(;u<n.length&&(o.lastIndex=u,c=o.exec(n),c!==null);)u=o.lastIndex,o===T?c[1]===`!--`?o=fe:c[1]===void 0?c[2]===void 0?c[3]!==void 0&&(o=E):(ge.test(c[2])&&(i=RegExp(`</`+c[2],`g`)),o=E):o=pe:o===E?c[0]===`>`?(o=i??T,l=-1):c[1]===void 0?l=-2:(l=o.lastIndex-c[2].length,s=c[1],o=c[3]===void 0?E:c[3]===`"`?he:me):o===he||o===me?o=E:o===fe||o===pe?o=T:(o=E,i=void 0);let d=o===E&&e[t+1].startsWith(`/>`)?` `:``;a+=o===T?n+ue:l>=0?(r.push(s),n.slice(0,l)+ce+n.slice(l)+y+d):n+y+(l===-2?t:d)}return[ye(e,a+(e[n]||`<?>`)+(t===2?`</svg>`:t===3?`</math>`:``)),r]},M=class e{constructor({strings:t,_$litType$:n},r){let i;this.parts=[];let a=0,o=0,s=t.length-1,c=this.parts,[l,u]=be(t,n);if(this.el=e.createElement(l,r),j.currentNode=this.el.content,n===2||n===3){let e=this.el.content.firstChild;e.replaceWith(...e.childNodes)}for(;(i=j.nextNode())!==null&&c.length<s;){if(i.nodeType===1){if(i.hasAttributes())for(let e of i.getAttributeNames())if(e.endsWith(ce)){let t=u[o++],n=i.getAttribute(e).split(y),r=/([.?@])?(.*)/.exec(t);c.push({type:1,index:a,name:r[2],strings:n,ctor:r[1]===`.`?Se:r[1]===`?`?Ce:r[1]===`@`?we:F}),i.removeAttribute(e)}else e.startsWith(y)&&(c.push({type:6,index:a}),i.removeAttribute(e));if(ge.test(i.tagName)){let e=i.textContent.split(y),t=e.length-1;if(t>0){i.textContent=v?v.emptyScript:``;for(let n=0;n<t;n++)i.append(e[n],x()),j.nextNode(),c.push({type:2,index:++a});i.append(e[t],x())}}}else if(i.nodeType===8){if(i.data===le)c.push({type:2,index:a});else{let e=-1;for(;(e=i.data.indexOf(y,e+1))!==-1;)c.push({type:7,index:a}),e+=y.length-1}}a++}}static createElement(e,t){let n=b.createElement(`template`);return n.innerHTML=e,n}};function N(e,t,n=e,r){if(t===k)return t;let i=r===void 0?n._$Cl:n._$Co?.[r],a=S(t)?void 0:t._$litDirective$;return i?.constructor!==a&&(i?._$AO?.(!1),a===void 0?i=void 0:(i=new a(e),i._$AT(e,n,r)),r===void 0?n._$Cl=i:(n._$Co??=[])[r]=i),i!==void 0&&(t=N(e,i._$AS(e,t.values),i,r)),t}var xe=class{constructor(e,t){this._$AV=[],this._$AN=void 0,this._$AD=e,this._$AM=t}get parentNode(){return this._$AM.parentNode}get _$AU(){return this._$AM._$AU}u(e){let{el:{content:t},parts:n}=this._$AD,r=(e?.creationScope??b).importNode(t,!0);j.currentNode=r;let i=j.nextNode(),a=0,o=0,s=n[0];for(;s!==void 0;){if(a===s.index){let t;s.type===2?t=new P(i,i.nextSibling,this,e):s.type===1?t=new s.ctor(i,s.name,s.strings,this,e):s.type===6&&(t=new Te(i,this,e)),this._$AV.push(t),s=n[++o]}a!==s?.index&&(i=j.nextNode(),a++)}return j.currentNode=b,r}p(e){let t=0;for(let n of this._$AV)n!==void 0&&(n.strings===void 0?n._$AI(e[t]):(n._$AI(e,n,t),t+=n.strings.length-2)),t++}},P=class e{get _$AU(){return this._$AM?._$AU??this._$Cv}constructor(e,t,n,r){this.type=2,this._$AH=A,this._$AN=void 0,this._$AA=e,this._$AB=t,this._$AM=n,this.options=r,this._$Cv=r?.isConnected??!0}get parentNode(){let e=this._$AA.parentNode,t=this._$AM;return t!==void 0&&e?.nodeType===11&&(e=t.parentNode),e}get startNode(){return this._$AA}get endNode(){return this._$AB}_$AI(e,t=this){e=N(this,e,t),S(e)?e===A||e==null||e===``?(this._$AH!==A&&this._$AR(),this._$AH=A):e!==this._$AH&&e!==k&&this._(e):e._$litType$===void 0?e.nodeType===void 0?de(e)?this.k(e):this._(e):this.T(e):this.$(e)}O(e){return this._$AA.parentNode.insertBefore(e,this._$AB)}T(e){this._$AH!==e&&(this._$AR(),this._$AH=this.O(e))}_(e){this._$AH!==A&&S(this._$AH)?this._$AA.nextSibling.data=e:this.T(b.createTextNode(e)),this._$AH=e}$(e){let{values:t,_$litType$:n}=e,r=typeof n==`number`?this._$AC(e):(n.el===void 0&&(n.el=M.createElement(ye(n.h,n.h[0]),this.options)),n);if(this._$AH?._$AD===r)this._$AH.p(t);else{let e=new xe(r,this),n=e.u(this.options);e.p(t),this.T(n),this._$AH=e}}_$AC(e){let t=ve.get(e.strings);return t===void 0&&ve.set(e.strings,t=new M(e)),t}k(t){C(this._$AH)||(this._$AH=[],this._$AR());let n=this._$AH,r,i=0;for(let a of t)i===n.length?n.push(r=new e(this.O(x()),this.O(x()),this,this.options)):r=n[i],r._$AI(a),i++;i<n.length&&(this._$AR(r&&r._$AB.nextSibling,i),n.length=i)}_$AR(e=this._$AA.nextSibling,t){for(this._$AP?.(!1,!0,t);e!==this._$AB;){let t=oe(e).nextSibling;oe(e).remove(),e=t}}setConnected(e){this._$AM===void 0&&(this._$Cv=e,this._$AP?.(e))}},F=class{get tagName(){return this.element.tagName}get _$AU(){return this._$AM._$AU}constructor(e,t,n,r,i){this.type=1,this._$AH=A,this._$AN=void 0,this.element=e,this.name=t,this._$AM=r,this.options=i,n.length>2||n[0]!==``||n[1]!==``?(this._$AH=Array(n.length-1).fill(new String),this.strings=n):this._$AH=A}_$AI(e,t=this,n,r){let i=this.strings,a=!1;if(i===void 0)e=N(this,e,t,0),a=!S(e)||e!==this._$AH&&e!==k,a&&(this._$AH=e);else{let r=e,o,s;for(e=i[0],o=0;o<i.length-1;o++)s=N(this,r[n+o],t,o),s===k&&(s=this._$AH[o]),a||=!S(s)||s!==this._$AH[o],s===A?e=A:e!==A&&(e+=(s??``)+i[o+1]),this._$AH[o]=s}a&&!r&&this.j(e)}j(e){e===A?this.element.removeAttribute(this.name):this.element.setAttribute(this.name,e??``)}},Se=class extends F{constructor(){super(...arguments),this.type=3}j(e){this.element[this.name]=e===A?void 0:e}},Ce=class extends F{constructor(){super(...arguments),this.type=4}j(e){this.element.toggleAttribute(this.name,!!e&&e!==A)}},we=class extends F{constructor(e,t,n,r,i){super(e,t,n,r,i),this.type=5}_$AI(e,t=this){if((e=N(this,e,t,0)??A)===k)return;let n=this._$AH,r=e===A&&n!==A||e.capture!==n.capture||e.once!==n.once||e.passive!==n.passive,i=e!==A&&(n===A||r);r&&this.element.removeEventListener(this.name,this,n),i&&this.element.addEventListener(this.name,this,e),this._$AH=e}handleEvent(e){typeof this._$AH==`function`?this._$AH.call(this.options?.host??this.element,e):this._$AH.handleEvent(e)}},Te=class{constructor(e,t,n){this.element=e,this.type=6,this._$AN=void 0,this._$AM=t,this.options=n}get _$AU(){return this._$AM._$AU}_$AI(e){N(this,e)}},Ee={M:ce,P:y,A:le,C:1,L:be,R:xe,D:de,V:N,I:P,H:F,N:Ce,U:we,B:Se,F:Te},De=_.litHtmlPolyfillSupport;De?.(M,P),(_.litHtmlVersions??=[]).push(`3.3.3`);var Oe=(e,t,n)=>{let r=n?.renderBefore??t,i=r._$litPart$;if(i===void 0){let e=n?.renderBefore??null;r._$litPart$=i=new P(t.insertBefore(x(),e),e,void 0,n??{})}return i._$AI(e),i},I=globalThis,L=class extends g{constructor(){
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
super(...arguments),this.renderOptions={host:this},this._$Do=void 0}createRenderRoot(){let e=super.createRenderRoot();return this.renderOptions.renderBefore??=e.firstChild,e}update(e){let t=this.render();this.hasUpdated||(this.renderOptions.isConnected=this.isConnected),super.update(e),this._$Do=Oe(t,this.renderRoot,this.renderOptions)}connectedCallback(){super.connectedCallback(),this._$Do?.setConnected(!0)}disconnectedCallback(){super.disconnectedCallback(),this._$Do?.setConnected(!1)}render(){return k}};L._$litElement$=!0,L.finalized=!0,I.litElementHydrateSupport?.({LitElement:L});var ke=I.litElementPolyfillSupport;ke?.({LitElement:L}),(I.litElementVersions??=[]).push(`4.2.2`);var R=(e,t)=>D`<div class="caption">
    <h1 aria-live="polite" aria-atomic="true">${e}</h1>
    <p>${t}</p>
  </div>`,Ae=e=>`t${e%4}`;function z(e,t,n=``){let r=Math.max(12,t*.8);return O`<path class="body ${e}" d=${Ne(e,t)} />
    <text class="id ${e}" transform="scale(${r/12})" y="4.3">${n}</text>`}function je(e){let t=e*.37;return O`<circle r=${e} class="badge" />
    <path d="M${-t} ${-t}L${t} ${t}M${t} ${-t}L${-t} ${t}" class="cross" />`}var Me=D`<div class="logo">
  <svg width="22" height="22" viewBox="-11 -11 22 22" aria-hidden="true">
    <circle r="8.5" fill="none" stroke="currentColor" stroke-width="4" />
    <circle r="3.2" class="t3 solid" /></svg
  ><span>NoriKV</span>
</div>`;function Ne(e,t){switch(e){case`leader`:return Fe(6,t*1.1);case`candidate`:case`pre_candidate`:return Fe(4,t*1.15);case`learner`:return Pe(t*.7);case`follower`:case`down`:return Pe(t)}}var Pe=e=>`M0 ${-e}a${e} ${e} 0 0 1 0 ${2*e}a${e} ${e} 0 0 1 0 ${-2*e}`;function Fe(e,t){return`M${Array.from({length:e},(n,r)=>{let i=2*Math.PI*r/e;return`${(t*Math.sin(i)).toFixed(1)} ${(-t*Math.cos(i)).toFixed(1)}`}).join(`L`)}Z`}var Ie=new Intl.NumberFormat(`en`),Le=new Intl.ListFormat(`en-GB`),B=e=>Ie.format(e),V=(e,t,n=`${t}s`)=>`${B(e)} ${e===1?t:n}`,Re=(e,t)=>`${e}${t.length===1?``:`s`} ${Le.format(t.map(String))}`,H=e=>e.charAt(0).toUpperCase()+e.slice(1),U={no_majority:`without a majority`,unknown:`out of reach`,no_leader:`without a leader`,degraded:`short of a voter`,serves:`serving`},ze={ready:`serves`,not_ready:`cannot serve`,halted:`has a failed disk`,silent:`does not answer`,invited:`has not joined yet`},Be={leader:`leader`,follower:`follower`,candidate:`candidate`,pre_candidate:`pre-candidate`,learner:`learner`,down:`missing`},W=({id:e})=>e===`map`?`the map`:`group ${e}`,G=({log:e})=>e?Ae(e.term):`muted`;function Ve(e){let t=Math.min(4,Math.floor(Math.log2(Math.max(1,e))/10));return`${(e/1024**t).toFixed(+!!t)} ${[`B`,`KiB`,`MiB`,`GiB`,`TiB`][t]??``}`}var He=e=>e<12e4?`${Math.round(e/1e3)} s`:`${Math.round(e/6e4)} min`,K=e=>D`${H(e).split("`").map((e,t)=>t%2?D`<code>${e}</code>`:e)}.`,Ue=8;function We(e){let t=Ge(e),n=e.filter(({remedy:e})=>e===null);return D`<section class="card list" id="findings">
    <h2>
      ${t.length?`${V(t.length,`finding needs`,`findings need`)} attention`:D`<span class="good">✓ All is well</span>`}
      <small>as <code>norikv doctor</code> says it</small>
    </h2>
    <ul>
      ${t.map(({place:e,found:t,remedy:n})=>D`<li>
            <b>${H(e)}:</b> ${t}.
            <p>${K(n??``)}</p>
          </li>`)}
    </ul>
    <details ?open=${t.length===0&&n.length<=Ue}>
      <summary>${V(n.length,`check`)} passed</summary>
      ${n.map(({place:e,found:t})=>D`<p class="small">${K(`${e}: ${t}`)}</p>`)}
    </details>
  </section>`}function Ge(e){let t=e.filter(({remedy:e})=>e!==null),n=t.filter(({check:e})=>e===`groups`).reverse(),r=[];for(let e of new Set([...n,...t])){let t=r.find(({found:t,remedy:n})=>t===e.found&&n===e.remedy);t?t.place+=`, ${e.place}`:r.push({...e})}return r}var q=(e,t)=>e.replicas.find(e=>e.node===t),J=({state:e})=>e===`silent`||e===`halted`,Ke=({condition:e})=>e===`serves`||e===`degraded`,qe=e=>e.arriving.length+e.leaving.length>0,Y=12e4,Je=class{#e=new Map;heard=new Map;#t;of(e){let t=this.#e.get(e.id)??{spans:[],commits:[]};return this.#e.set(e.id,t),t}add(e,t){for(let{id:n,state:r}of e.nodes)r!==`silent`&&r!==`invited`&&this.heard.set(n,t);for(let n of e.groups)Ye(this.of(n),n,this.#t??t,t);this.#t=t}interrupt(){this.#t=void 0}};function Ye(e,t,n,r){for(let{node:i,role:a,log:o}of t.replicas){let t=o?.term??0,s=e.spans.findLast(e=>e.node===i);s?.to===n&&s.role===a&&s.term===t?s.to=r:e.spans.push({node:i,role:a,term:t,from:n,to:r})}let i=q(t,t.leader)?.log?.commit;i!==void 0&&e.commit!==void 0&&i>e.commit&&r>n&&e.commits.push({from:n,to:r,entries:i-e.commit}),e.commit=i??(r>n?e.commit:void 0),e.spans=e.spans.filter(e=>e.to>r-Y),e.commits=e.commits.filter(e=>e.from>r-Y)}var X=18,Xe=22,Ze=[Y/6,Y/2];function Qe(e,{spans:t,commits:n},r){let i=r-Math.min(...t.map(({from:e})=>e)),a=Ze.find(e=>e>=i)??12e4,o=e=>Math.max(0,100-100*(r-e)/a),s=[...new Set(t.map(({node:e})=>e))].sort((e,t)=>e-t),c=Xe+(s.length+1)*X,l=n.map(e=>({...e,rate:1e3*e.entries/(e.to-e.from)})),u=Math.max(...l.map(({rate:e})=>e)),d=l.find(({to:e})=>e===r)?.rate??0;return D`<footer>
    <div class="bar">
      <span
        ><b>${H(W(e))}</b> <span class="wide">as this page has seen it</span></span
      >
      <span class="gap">entries committed a second: ${B(Math.ceil(d))}</span>
    </div>
    <div
      id="lanes"
      role="img"
      aria-label="The roles in ${W(e)} over the last ${a/1e3} s"
    >
      <svg width="68" height=${c}>
        ${[...s.map(e=>`Node ${e}`),`Commits`].map((e,t)=>O`<text class="axis start" y=${Xe+t*X+12}>${e}</text>`)}
      </svg>
      <svg width="100%" height=${c}>
        ${[25,50,75].map(e=>O`<line class="grid" x1="${e}%" x2="${e}%" y1=${18} y2=${c} />
          <text class="axis" x="${e}%" y="12">−${a*(100-e)/1e5} s</text>`)}
        <text class="strong end" x="100%" y="12">latest</text>
        ${t.map(e=>{let t=o(e.to)-o(e.from);return O`<svg class="span ${Ae(e.term)}" x="${o(e.from)}%" width="${t}%"
            y=${Xe+s.indexOf(e.node)*X} height="16">${$e(e,t*innerWidth/100)}</svg>`})}
        ${l.map(({to:e,rate:t})=>O`<line class="commits" x1="${o(e)}%" x2="${o(e)}%"
          y1=${c} y2=${c-3-12*t/u} />`)}
      </svg>
    </div>
  </footer>`}function $e({role:e,term:t},n){switch(e){case`leader`:return O`<rect class="solid" width="100%" height="16" rx="4" />
        ${n>125?O`<text class="id leader start" x="8" y="12">leads term ${t}</text>`:A}`;case`candidate`:case`pre_candidate`:return O`<rect class="body ${e}" y="3" width="100%" height="10" rx="3" />`;case`follower`:case`learner`:return O`<rect class="solid" opacity="0.45" y="6.5" width="100%" height="3" rx="1.5" />`;case`down`:return O`<line class="body down" x2="100%" y1="8" y2="8" />`}}var et=20;function tt(e){let t=e.replicas.flatMap(({log:e})=>e??[]),n=Math.max(0,Math.min(...t.map(({commit:e})=>e))-et),r=Math.max(n+1,...t.map(e=>e.last)),i=e=>`${100*Math.max(0,e-n)/(r-n)}%`;return D`<section class="card" id="logs">
    <h2>
      ${H(W(e))}
      <span class="state ${Ke(e)?`muted`:`harm`}">${U[e.condition]}</span>
    </h2>
    <ul>
      ${e.replicas.map(e=>nt(e,i))}
    </ul>
  </section>`}function nt(e,t){let{node:n,role:r,log:i,lag:a}=e;return D`<li class=${G(e)}>
    <svg width="30" height="30" viewBox="-15 -15 30 30" role="img" aria-label="Node ${n}">
      ${z(r,12,n)}
    </svg>
    <div>
      <svg width="100%" height="10" aria-hidden="true">
        ${i?O`<rect class="body" width=${t(i.last)} height="10" rx="3" />
            <rect class="solid" width=${t(i.commit)} height="10" rx="3" />`:O`<rect class="body down" width="100%" height="10" rx="3" />`}
      </svg>
      <p class="small">
        ${i?`applied ${B(i.applied)} · committed ${B(i.commit)} · last ${B(i.last)}`:`no report`}
        ${a?D`· <b>${V(a,`entry`,`entries`)} behind</b>`:A}
      </p>
    </div>
  </li>`}
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var rt={ATTRIBUTE:1,CHILD:2,PROPERTY:3,BOOLEAN_ATTRIBUTE:4,EVENT:5,ELEMENT:6},it=e=>(...t)=>({_$litDirective$:e,values:t}),at=class{constructor(e){}get _$AU(){return this._$AM._$AU}_$AT(e,t,n){this._$Ct=e,this._$AM=t,this._$Ci=n}_$AS(e,t){return this.update(e,t)}update(e,t){return this.render(...t)}},{I:ot}=Ee,st=e=>e,ct=()=>document.createComment(``),Z=(e,t,n)=>{
/**
* @license
* Copyright 2020 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
let r=e._$AA.parentNode,i=t===void 0?e._$AB:t._$AA;if(n===void 0)n=new ot(r.insertBefore(ct(),i),r.insertBefore(ct(),i),e,e.options);else{let t=n._$AB.nextSibling,a=n._$AM,o=a!==e;if(o){let t;n._$AQ?.(e),n._$AM=e,n._$AP!==void 0&&(t=e._$AU)!==a._$AU&&n._$AP(t)}if(t!==i||o){let e=n._$AA;for(;e!==t;){let t=st(e).nextSibling;st(r).insertBefore(e,i),e=t}}}return n},Q=(e,t,n=e)=>(e._$AI(t,n),e),lt={},ut=(e,t=lt)=>e._$AH=t,dt=e=>e._$AH,ft=e=>{e._$AR(),e._$AA.remove()},pt=(e,t,n)=>{
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
let r=new Map;for(let i=t;i<=n;i++)r.set(e[i],i);return r},mt=it(class extends at{constructor(e){if(super(e),e.type!==rt.CHILD)throw Error(`repeat() can only be used in text expressions`)}dt(e,t,n){let r;n===void 0?n=t:t!==void 0&&(r=t);let i=[],a=[],o=0;for(let t of e)i[o]=r?r(t,o):o,a[o]=n(t,o),o++;return{values:a,keys:i}}render(e,t,n){return this.dt(e,t,n).values}update(e,[t,n,r]){let i=dt(e),{values:a,keys:o}=this.dt(t,n,r);if(!Array.isArray(i))return this.ut=o,a;let s=this.ut??=[],c=[],l,u,d=0,f=i.length-1,p=0,m=a.length-1;for(;d<=f&&p<=m;)if(i[d]===null)d++;else if(i[f]===null)f--;else if(s[d]===o[p])c[p]=Q(i[d],a[p]),d++,p++;else if(s[f]===o[m])c[m]=Q(i[f],a[m]),f--,m--;else if(s[d]===o[m])c[m]=Q(i[d],a[m]),Z(e,c[m+1],i[d]),d++,m--;else if(s[f]===o[p])c[p]=Q(i[f],a[p]),Z(e,i[d],i[f]),f--,p++;else if(l===void 0&&(l=pt(o,p,m),u=pt(s,d,f)),l.has(s[d])){if(l.has(s[f])){let t=u.get(o[p]),n=t===void 0?null:i[t];if(n===null){let t=Z(e,i[d]);Q(t,a[p]),c[p]=t}else c[p]=Q(n,a[p]),Z(e,i[d],n),i[t]=null;p++}else ft(i[f]),f--}else ft(i[d]),d++;for(;p<=m;){let t=Z(e,c[m+1]);Q(t,a[p]),c[p++]=t}for(;d<=f;){let e=i[d++];e!==null&&ft(e)}return this.ut=o,ut(e,c),k}}),ht=44,gt=28,_t=Object.keys(U),vt=new Intl.NumberFormat(`en`,{notation:`compact`}),yt=e=>2*_t.indexOf(e.condition)-Number(qe(e)),$=e=>e.toSorted((e,t)=>yt(e)-yt(t)),bt=e=>Math.max(1,Math.floor((e-68)/(e<500?32:36)));function xt({nodes:e,groups:t},n){let r=Math.ceil(t.length/n.columns),i=Math.floor($(t).indexOf(n.selected)/n.columns),a=Math.min(n.page??i,r-1),o=$(t).slice(a*n.columns,(a+1)*n.columns);return D`<section aria-label="Groups">
    <div class="matrix">
      <svg width="68" height=${gt+e.length*ht} aria-hidden="true">
        <text class="axis start" y="20">Group</text>
        ${e.map(Ct)}
      </svg>
      ${mt(o,({id:e})=>e,t=>wt(t,e,n))}
    </div>
    <div class="row muted">
      <span id="tally">${Et(t)}</span>
      ${r>1?Dt(t,a,r,n):A}
    </div>
  </section>`}var St=e=>gt+(e+.5)*ht,Ct=(e,t)=>O`<g transform="translate(0 ${St(t)})">
    <text class="start ${J(e)?`bad`:`strong`}" y="4">Node ${e.id}</text>
    ${J(e)?O`<g transform="translate(58 0)">${je(7)}</g>`:A}
  </g>`;function wt(e,t,{selected:n,select:r}){let i=q(e,e.leader)?.log,a=i?`; node ${e.leader??``} leads term ${i.term}`:``;return D`<button
    title=${`${H(W(e))}: ${U[e.condition]}${a}`}
    aria-pressed=${e===n}
    @click=${()=>r(e.id)}
  >
    <svg width="100%" height=${gt+t.length*ht} aria-hidden="true">
      <text class=${Ke(e)?`axis`:`bad`} x="50%" y="20">${e.id}</text>
      ${Ke(e)?A:O`<rect class="badge" y="26" width="100%" height="2" />`}
      ${t.map(({id:t},n)=>O`<svg x="50%" y=${St(n)}>${Tt(e,t)}</svg>`)}
    </svg>
  </button>`}function Tt(e,t){let n=q(e,t),r=n?.lag?`−${vt.format(n.lag)}`:``;return e.arriving.includes(t)&&(r=`joins`),e.leaving.includes(t)&&(r=`goes`),O`${n?O`<g class=${G(n)}>${z(n.role,10)}</g>`:O`<circle class="none" r="1.5" />`}
    <text class="note" y="21">${r}</text>`}function Et(e){return H(Object.entries(U).flatMap(([t,n])=>{let r=e.filter(e=>e.condition===t),i=r.filter(({id:e})=>e!==`map`).length,a=[i>0&&V(i,`group`),i<r.length&&`the map`].filter(Boolean);return r.length?[`${a.join(` and `)} ${n}`]:[]}).join(` · `))}function Dt(e,t,n,{select:r,turn:i,columns:a}){return D`<div class="pager">
    <input aria-label="Go to group" placeholder="Go to group" size="10" @change=${t=>{let n=t.target,o=n.value.trim(),s=$(e).findIndex(({id:e})=>e===o);n.setCustomValidity(s<0&&o?`There is no such group. Type its number, or map.`:``),!n.reportValidity()||s<0||(r(o),i(Math.floor(s/a)))}} />
    <button
      class="icon"
      aria-label="Previous groups"
      @click=${()=>i((t+n-1)%n)}
    >
      ‹
    </button>
    ${t+1} of ${n}
    <button class="icon" aria-label="Next groups" @click=${()=>i((t+1)%n)}>
      ›
    </button>
  </div>`}function Ot(e){let t=e.groups.filter(({id:e})=>e!==`map`),n=e.nodes.toSorted((e,t)=>Number(J(t))-Number(J(e)));return D`<section class="card list" id="nodes">
    <h2>${V(n.length,`node`)}</h2>
    <ul>
      ${n.map(e=>At(e,t))}
    </ul>
  </section>`}var kt=e=>e.filter(Boolean).join(` · `);function At(e,t){let{id:n,disk:r,zone:i,role:a}=e,o=t.filter(e=>q(e,n)).length,s=t.filter(({leader:e})=>e===n).length,c=t.filter(({arriving:e})=>e.includes(n)).length,l=t.filter(({leaving:e})=>e.includes(n)).length,u=Object.entries(e.beliefs).map(([e,t])=>`${e} according to ${t.length>4?V(t.length,`node`):Re(`node`,t)}`);return D`<li>
    <div class="split">
      <span class=${J(e)?`harm`:``}><b>Node ${n}</b> ${ze[e.state]}</span>
      <span class="small muted"
        >${kt([a!==`active`&&a,i&&`zone ${i}`,e.address])}</span
      >
    </div>
    <p class="small">
      ${kt([`Leads ${B(s)} of ${V(o,`group`)}`,c>0&&`gets ${B(c)}`,l>0&&`gives up ${B(l)}`,u.length>0&&`gossip: ${u.join(`; `)}`])}
    </p>
    ${r&&D`<p class="small split">
        Disk: ${e.stored_bytes?`${Ve(e.stored_bytes)} of replicas ·`:``}
        ${Ve(r.free_bytes)} of ${Ve(r.total_bytes)} free
        <svg width="64" height="6" aria-hidden="true">
          <rect class="track" width="100%" height="6" rx="3" />
          <rect
            class="solid"
            width="${100-100*r.free_bytes/Math.max(1,r.total_bytes)}%"
            height="6"
            rx="3"
          />
        </svg>
      </p>`}
  </li>`}function jt(e){let t=e.replicas.length,n=t>3?22:30,r=e.replicas.map((e,n)=>{let r=2*Math.PI*n/t,i=t===3?25-105*Math.cos(r):-90*Math.cos(r);return{own:e,x:122*Math.sin(r),y:t===1?0:i}}),i=e.replicas.map(({node:e,role:t})=>`node ${e} is ${Be[t]}`);return D`<svg
    id="ring"
    viewBox="-190 -160 380 320"
    role="img"
    aria-label="${H(W(e))}: ${i.join(`, `)}"
  >
    ${r.map((t,i)=>r.slice(i+1).map(r=>Mt(e,t,r,n+12)))}
    ${r.map(t=>Nt(e,t,n))}
  </svg>`}function Mt(e,t,n,r){let[i,a]=n.own.node===e.leader?[n.own,t.own]:[t.own,n.own],o=i.node===e.leader&&a.role!==`down`,s=r/Math.hypot(n.x-t.x,n.y-t.y),[c,l]=[(n.x-t.x)*s,(n.y-t.y)*s];return O`<path class=${o?`link ${a.flow??``} ${G(i)}`:`grid`}
    d="M${t.x+c} ${t.y+l}L${n.x-c} ${n.y-l}" />`}function Nt(e,{own:t,x:n,y:r},i){let a=r<-1?-1:1,o=e=>5+a*(i+18+18*e);return O`<g class=${G(t)} transform="translate(${n} ${r})">
    ${z(t.role,i,t.node)}
    ${t.log?A:O`<g transform="translate(${i*.75} ${-i*.75})">${je(10)}</g>`}
    <text class="label ${t.log?`strong`:`bad`}" y=${o(0)}>
      ${Be[t.role]}${t.log&&O` · <tspan class="hue">term ${t.log.term}</tspan>`}
    </text>
    <text class="note" y=${o(1)}>${Pt(e,t)}</text>
  </g>`}function Pt(e,{node:t,flow:n,log:r}){return r&&n===`snapshot`?`receives a snapshot`:e.arriving.includes(t)?`joins the group`:e.leaving.includes(t)?`leaves the group`:r&&n===`probe`?`the leader probes its log`:``}var Ft=e=>D`<span class="harm">${H(e)}</span>`,It={no_majority:[`cannot serve`,`Without a majority, nothing there can be read or written.`],unknown:[`may not serve`,`Too few replicas can be reached from this node to tell.`],no_leader:[`must elect a leader`,`A majority is there. Requests wait for the election.`],stalled:[`cannot take writes`,`No majority has disks that answer.`],times_out:[`may time out`,`A node or a link is too slow for the requests.`],full:[`cannot take new data`,`A disk is full. Reads and deletions still work.`]};function Lt({nodes:e,groups:t,outages:n,findings:r},i,a){let o=e.filter(({state:e})=>e===`silent`).map(({id:e})=>e),s=H(Re(`node`,o)),c=o.length===1?`does not answer`:`do not answer`,[l]=n;if(l){let[e,t]=It[l.condition];return R(D`${Ft(l.groups)} ${e}.`,o.length?`${s} ${c}. ${t}`:t)}let u=t.filter(({id:e})=>e!==`map`).length,d=u===1?`The group serves`:`All ${V(u,`group`)} serve`;if(o.length){let e=Math.max(...o.map(e=>i.heard.get(e)??0)),t=e?`for ${He(a-e)}`:`since this page was opened`;return R(D`${Ft(s)} ${c}. ${d}.`,`There has been no answer ${t}. Every group still has a majority and a leader.`)}let f=Ge(r),p=f.at(-1);if(p)return R(`${d}, but ${V(f.length,`finding needs`,`findings need`)} attention.`,K(`${p.place}: ${p.found}`));let m=r.find(({check:e})=>e===`moves`);return R(t.some(qe)?`${d} while replicas move.`:`${d}.`,D`Every node answers. ${m&&K(m.found)}`)}function Rt(e,t){let n=Ft(t?`node ${t.node}`:`this node`);if(e.kind===`refused`)return R(D`${n} cannot show the cluster.`,K(e.message));let r=(t?.nodes??[]).flatMap(({id:e,state:n,address:r})=>e!==t?.node&&n!==`silent`&&r?[`${r}/ui`]:[]);return R(D`${n}, which serves this page, does not answer.`,D`${t&&`Below is what it last saw.`} The page keeps asking.
    ${r.length?`The cluster may still serve: try ${r.slice(0,2).join(` or `)}.`:``}`)}var zt=6e3;async function Bt(e){if(!/^(norikv_[!-~]{52})?$/.test(e))return{kind:`locked`,message:"that is not a token; a token has 59 characters, and begins with `norikv_`"};try{let t=await fetch(`ui/overview`,{headers:e?{authorization:`Bearer ${e}`}:{},signal:AbortSignal.timeout(zt)});if(t.ok)return{kind:`overview`,overview:await t.json()};let{message:n=`status ${t.status}`}=await t.json();return{kind:t.status===401||t.status===403&&e!==``?`locked`:`refused`,message:n}}catch{return{kind:`silent`}}}function Vt(e,t){return D`<main class="alone">
    ${R(`This cluster needs a token.`,K("use one with the scope monitor or admin, such as the file `token` that `norikv init` wrote. The page only reads, and forgets the token when you leave or reload it"))}
    <form class="row" @submit=${e=>{e.preventDefault();let n=e.target;t(n.querySelector(`input`)?.value.trim()??``),n.reset()}}>
      <input
        type="password"
        aria-label="Token"
        placeholder="norikv_…"
        autocomplete="off"
        required
        autofocus
      />
      <button class="main">Show the cluster</button>
    </form>
    <p class="harm" role="alert">${e&&K(e)}</p>
  </main>`}var Ht=1e3,Ut=class extends L{#e=``;#t;#n;#r=new Je;#i;#a;#o=8;#s;createRenderRoot(){return this}firstUpdated(){let e=()=>this.requestUpdate();addEventListener(`resize`,e),addEventListener(`hashchange`,()=>{this.#a=void 0,e()}),setInterval(e,Ht),this.#c()}updated(){let e=this.querySelector(`.matrix`)?.clientWidth;e&&bt(e)!==this.#o&&(this.#o=bt(e),this.requestUpdate())}async#c(){for(;;){let e=this.#e;document.hidden?this.#r.interrupt():this.#l(await Bt(e)),e===this.#e&&await new Promise(e=>{this.#t?.kind===`locked`?this.#s=e:setTimeout(e,Ht)})}}#l(e){if(this.#t=e,e.kind===`overview`){let{overview:t}=e;t.cluster!==this.#n?.overview.cluster&&(this.#r=new Je),this.#n={overview:t,at:performance.now()},this.#r.add(t,this.#n.at),this.#i??=$(t.groups)[0]?.id}else this.#r.interrupt(),e.kind===`locked`&&(this.#n=void 0);this.requestUpdate()}render(){let e=this.#n,t=performance.now()-(e?.at??0);return D`<header>
        ${Me}
        ${e&&D`<span class="wide muted">Cluster <code>${e.overview.cluster}</code></span>
            <span class="state muted"
              >as node ${e.overview.node}
              ${t<3*Ht?`sees it now`:`saw it ${He(t)} ago`}</span
            >`}
      </header>
      ${this.#u()}`}#u(){let e=this.#t;if(e?.kind===`locked`)return Vt(this.#e&&e.message,e=>{this.#e=e,this.#t={kind:`locked`,message:``},this.#s?.()});if(!e||!this.#n)return D`<main class="alone">
        ${e?Rt(e):R(`Asking the nodes…`,``)}
      </main>`;let{overview:t,at:n}=this.#n,r=new URLSearchParams(location.hash.slice(1)).get(`group`)??this.#i,i=t.groups.find(({id:e})=>e===r),a=i??t.groups[0],o=e.kind===`overview`;return D`<div class="view ${o?``:`stale`}">
      <main>
        ${o?Lt(t,this.#r,n):Rt(e,t)}
        <div class="stage">
          ${i?``:D`<p role="alert">This cluster has no group “${r?.slice(0,20)}”.</p>`}
          ${a&&this.#d(t,a)}
        </div>
        <aside>${We(t.findings)} ${Ot(t)}</aside>
      </main>
      ${a&&Qe(a,this.#r.of(a),n)}
    </div>`}#d(e,t){let n=e=>location.replace(`#group=${e}`),r=e=>{this.#a=e,this.requestUpdate()},i=this.#a??(location.hash===`#group=${t.id}`?void 0:0);return D`${xt(e,{selected:t,select:n,columns:this.#o,page:i,turn:r})}
      <div class="group">${jt(t)} ${tt(t)}</div>`}};customElements.define(`nori-live`,Ut);