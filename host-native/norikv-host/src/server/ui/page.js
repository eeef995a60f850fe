/**
* @license
* Copyright 2019 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var e=globalThis,t=e.ShadowRoot&&(e.ShadyCSS===void 0||e.ShadyCSS.nativeShadow)&&`adoptedStyleSheets`in Document.prototype&&`replace`in CSSStyleSheet.prototype,n=Symbol(),r=new WeakMap,i=class{constructor(e,t,r){if(this._$cssResult$=!0,r!==n)throw Error("CSSResult is not constructable. Use `unsafeCSS` or `css` instead.");this.cssText=e,this.t=t}get styleSheet(){let e=this.o,n=this.t;if(t&&e===void 0){let t=n!==void 0&&n.length===1;t&&(e=r.get(n)),e===void 0&&((this.o=e=new CSSStyleSheet).replaceSync(this.cssText),t&&r.set(n,e))}return e}toString(){return this.cssText}},a=e=>new i(typeof e==`string`?e:e+``,void 0,n),o=(n,r)=>{if(t)n.adoptedStyleSheets=r.map(e=>e instanceof CSSStyleSheet?e:e.styleSheet);else for(let t of r){let r=document.createElement(`style`),i=e.litNonce;i!==void 0&&r.setAttribute(`nonce`,i),r.textContent=t.cssText,n.appendChild(r)}},s=t?e=>e:e=>e instanceof CSSStyleSheet?(e=>{let t=``;for(let n of e.cssRules)t+=n.cssText;return a(t)})(e):e,{is:c,defineProperty:l,getOwnPropertyDescriptor:u,getOwnPropertyNames:d,getOwnPropertySymbols:f,getPrototypeOf:p}=Object,m=globalThis,h=m.trustedTypes,g=h?h.emptyScript:``,ee=m.reactiveElementPolyfillSupport,_=(e,t)=>e,te={toAttribute(e,t){
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
switch(t){case Boolean:e=e?g:null;break;case Object:case Array:e=e==null?e:JSON.stringify(e)}return e},fromAttribute(e,t){let n=e;switch(t){case Boolean:n=e!==null;break;case Number:n=e===null?null:Number(e);break;case Object:case Array:try{n=JSON.parse(e)}catch{n=null}}return n}},ne=(e,t)=>!c(e,t),v={attribute:!0,type:String,converter:te,reflect:!1,useDefault:!1,hasChanged:ne};Symbol.metadata??=Symbol(`metadata`),m.litPropertyMetadata??=new WeakMap;var y=class extends HTMLElement{static addInitializer(e){this._$Ei(),(this.l??=[]).push(e)}static get observedAttributes(){return this.finalize(),this._$Eh&&[...this._$Eh.keys()]}static createProperty(e,t=v){if(t.state&&(t.attribute=!1),this._$Ei(),this.prototype.hasOwnProperty(e)&&((t=Object.create(t)).wrapped=!0),this.elementProperties.set(e,t),!t.noAccessor){let n=Symbol(),r=this.getPropertyDescriptor(e,n,t);r!==void 0&&l(this.prototype,e,r)}}static getPropertyDescriptor(e,t,n){let{get:r,set:i}=u(this.prototype,e)??{get(){return this[t]},set(e){this[t]=e}};return{get:r,set(t){let a=r?.call(this);i?.call(this,t),this.requestUpdate(e,a,n)},configurable:!0,enumerable:!0}}static getPropertyOptions(e){return this.elementProperties.get(e)??v}static _$Ei(){if(this.hasOwnProperty(_(`elementProperties`)))return;let e=p(this);e.finalize(),e.l!==void 0&&(this.l=[...e.l]),this.elementProperties=new Map(e.elementProperties)}static finalize(){if(this.hasOwnProperty(_(`finalized`)))return;if(this.finalized=!0,this._$Ei(),this.hasOwnProperty(_(`properties`))){let e=this.properties,t=[...d(e),...f(e)];for(let n of t)this.createProperty(n,e[n])}let e=this[Symbol.metadata];if(e!==null){let t=litPropertyMetadata.get(e);if(t!==void 0)for(let[e,n]of t)this.elementProperties.set(e,n)}this._$Eh=new Map;for(let[e,t]of this.elementProperties){let n=this._$Eu(e,t);n!==void 0&&this._$Eh.set(n,e)}this.elementStyles=this.finalizeStyles(this.styles)}static finalizeStyles(e){let t=[];if(Array.isArray(e)){let n=new Set(e.flat(1/0).reverse());for(let e of n)t.unshift(s(e))}else e!==void 0&&t.push(s(e));return t}static _$Eu(e,t){let n=t.attribute;return!1===n?void 0:typeof n==`string`?n:typeof e==`string`?e.toLowerCase():void 0}constructor(){super(),this._$Ep=void 0,this.isUpdatePending=!1,this.hasUpdated=!1,this._$Em=null,this._$Ev()}_$Ev(){this._$ES=new Promise(e=>this.enableUpdating=e),this._$AL=new Map,this._$E_(),this.requestUpdate(),this.constructor.l?.forEach(e=>e(this))}addController(e){(this._$EO??=new Set).add(e),this.renderRoot!==void 0&&this.isConnected&&e.hostConnected?.()}removeController(e){this._$EO?.delete(e)}_$E_(){let e=new Map,t=this.constructor.elementProperties;for(let n of t.keys())this.hasOwnProperty(n)&&(e.set(n,this[n]),delete this[n]);e.size>0&&(this._$Ep=e)}createRenderRoot(){let e=this.shadowRoot??this.attachShadow(this.constructor.shadowRootOptions);return o(e,this.constructor.elementStyles),e}connectedCallback(){this.renderRoot??=this.createRenderRoot(),this.enableUpdating(!0),this._$EO?.forEach(e=>e.hostConnected?.())}enableUpdating(e){}disconnectedCallback(){this._$EO?.forEach(e=>e.hostDisconnected?.())}attributeChangedCallback(e,t,n){this._$AK(e,n)}_$ET(e,t){let n=this.constructor.elementProperties.get(e),r=this.constructor._$Eu(e,n);if(r!==void 0&&!0===n.reflect){let i=(n.converter?.toAttribute===void 0?te:n.converter).toAttribute(t,n.type);this._$Em=e,i==null?this.removeAttribute(r):this.setAttribute(r,i),this._$Em=null}}_$AK(e,t){let n=this.constructor,r=n._$Eh.get(e);if(r!==void 0&&this._$Em!==r){let e=n.getPropertyOptions(r),i=typeof e.converter==`function`?{fromAttribute:e.converter}:e.converter?.fromAttribute===void 0?te:e.converter;this._$Em=r;let a=i.fromAttribute(t,e.type);this[r]=a??this._$Ej?.get(r)??a,this._$Em=null}}requestUpdate(e,t,n,r=!1,i){if(e!==void 0){let a=this.constructor;if(!1===r&&(i=this[e]),n??=a.getPropertyOptions(e),!((n.hasChanged??ne)(i,t)||n.useDefault&&n.reflect&&i===this._$Ej?.get(e)&&!this.hasAttribute(a._$Eu(e,n))))return;this.C(e,t,n)}!1===this.isUpdatePending&&(this._$ES=this._$EP())}C(e,t,{useDefault:n,reflect:r,wrapped:i},a){n&&!(this._$Ej??=new Map).has(e)&&(this._$Ej.set(e,a??t??this[e]),!0!==i||a!==void 0)||(this._$AL.has(e)||(this.hasUpdated||n||(t=void 0),this._$AL.set(e,t)),!0===r&&this._$Em!==e&&(this._$Eq??=new Set).add(e))}async _$EP(){this.isUpdatePending=!0;try{await this._$ES}catch(e){Promise.reject(e)}let e=this.scheduleUpdate();return e!=null&&await e,!this.isUpdatePending}scheduleUpdate(){return this.performUpdate()}performUpdate(){if(!this.isUpdatePending)return;if(!this.hasUpdated){if(this.renderRoot??=this.createRenderRoot(),this._$Ep){for(let[e,t]of this._$Ep)this[e]=t;this._$Ep=void 0}let e=this.constructor.elementProperties;if(e.size>0)for(let[t,n]of e){let{wrapped:e}=n,r=this[t];!0!==e||this._$AL.has(t)||r===void 0||this.C(t,void 0,n,r)}}let e=!1,t=this._$AL;try{e=this.shouldUpdate(t),e?(this.willUpdate(t),this._$EO?.forEach(e=>e.hostUpdate?.()),this.update(t)):this._$EM()}catch(t){throw e=!1,this._$EM(),t}e&&this._$AE(t)}willUpdate(e){}_$AE(e){this._$EO?.forEach(e=>e.hostUpdated?.()),this.hasUpdated||(this.hasUpdated=!0,this.firstUpdated(e)),this.updated(e)}_$EM(){this._$AL=new Map,this.isUpdatePending=!1}get updateComplete(){return this.getUpdateComplete()}getUpdateComplete(){return this._$ES}shouldUpdate(e){return!0}update(e){this._$Eq&&=this._$Eq.forEach(e=>this._$ET(e,this[e])),this._$EM()}updated(e){}firstUpdated(e){}};y.elementStyles=[],y.shadowRootOptions={mode:`open`},y[_(`elementProperties`)]=new Map,y[_(`finalized`)]=new Map,ee?.({ReactiveElement:y}),(m.reactiveElementVersions??=[]).push(`2.1.2`);
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var re=globalThis,ie=e=>e,ae=re.trustedTypes,oe=ae?ae.createPolicy(`lit-html`,{createHTML:e=>e}):void 0,se=`$lit$`,b=`lit$${Math.random().toFixed(9).slice(2)}$`,ce=`?`+b,le=`<${ce}>`,x=document,ue=()=>x.createComment(``),de=e=>e===null||typeof e!=`object`&&typeof e!=`function`,fe=Array.isArray,pe=e=>fe(e)||typeof e?.[Symbol.iterator]==`function`,me=`[ 	
\f\r]`,he=/<(?:(!--|\/[^a-zA-Z])|(\/?[a-zA-Z][^>\s]*)|(\/?$))/g,ge=/-->/g,_e=/>/g,S=RegExp(`>|${me}(?:([^\\s"'>=/]+)(${me}*=${me}*(?:[^ \t\n\f\r"'\`<>=]|("|')|))|$)`,`g`),ve=/'/g,ye=/"/g,be=/^(?:script|style|textarea|title)$/i,xe=e=>(t,...n)=>({_$litType$:e,strings:t,values:n}),C=xe(1),w=xe(2),T=Symbol.for(`lit-noChange`),E=Symbol.for(`lit-nothing`),Se=new WeakMap,D=x.createTreeWalker(x,129);function Ce(e,t){if(!fe(e)||!e.hasOwnProperty(`raw`))throw Error(`invalid template strings array`);return oe===void 0?t:oe.createHTML(t)}var we=(e,t)=>{let n=e.length-1,r=[],i,a=t===2?`<svg>`:t===3?`<math>`:``,o=he;for(let t=0;t<n;t++){let n=e[t],s,c,l=-1,u=0;for(;u<n.length&&(o.lastIndex=u,c=o.exec(n),c!==null);)u=o.lastIndex,o===he?c[1]===`!--`?o=ge:c[1]===void 0?c[2]===void 0?c[3]!==void 0&&(o=S):(be.test(c[2])&&(i=RegExp(`</`+c[2],`g`)),o=S):o=_e:o===S?c[0]===`>`?(o=i??he,l=-1):c[1]===void 0?l=-2:(l=o.lastIndex-c[2].length,s=c[1],o=c[3]===void 0?S:c[3]===`"`?ye:ve):o===ye||o===ve?o=S:o===ge||o===_e?o=he:(o=S,i=void 0);let d=o===S&&e[t+1].startsWith(`/>`)?` `:``;a+=o===he?n+le:l>=0?(r.push(s),n.slice(0,l)+se+n.slice(l)+b+d):n+b+(l===-2?t:d)}return[Ce(e,a+(e[n]||`<?>`)+(t===2?`</svg>`:t===3?`</math>`:``)),r]},Te=class e{constructor({strings:t,_$litType$:n},r){let i;this.parts=[];let a=0,o=0,s=t.length-1,c=this.parts,[l,u]=we(t,n);if(this.el=e.createElement(l,r),D.currentNode=this.el.content,n===2||n===3){let e=this.el.content.firstChild;e.replaceWith(...e.childNodes)}for(;(i=D.nextNode())!==null&&c.length<s;){if(i.nodeType===1){if(i.hasAttributes())for(let e of i.getAttributeNames())if(e.endsWith(se)){let t=u[o++],n=i.getAttribute(e).split(b),r=/([.?@])?(.*)/.exec(t);c.push({type:1,index:a,name:r[2],strings:n,ctor:r[1]===`.`?ke:r[1]===`?`?Ae:r[1]===`@`?je:Oe}),i.removeAttribute(e)}else e.startsWith(b)&&(c.push({type:6,index:a}),i.removeAttribute(e));if(be.test(i.tagName)){let e=i.textContent.split(b),t=e.length-1;if(t>0){i.textContent=ae?ae.emptyScript:``;for(let n=0;n<t;n++)i.append(e[n],ue()),D.nextNode(),c.push({type:2,index:++a});i.append(e[t],ue())}}}else if(i.nodeType===8){if(i.data===ce)c.push({type:2,index:a});else{let e=-1;for(;(e=i.data.indexOf(b,e+1))!==-1;)c.push({type:7,index:a}),e+=b.length-1}}a++}}static createElement(e,t){let n=x.createElement(`template`);return n.innerHTML=e,n}};function O(e,t,n=e,r){if(t===T)return t;let i=r===void 0?n._$Cl:n._$Co?.[r],a=de(t)?void 0:t._$litDirective$;return i?.constructor!==a&&(i?._$AO?.(!1),a===void 0?i=void 0:(i=new a(e),i._$AT(e,n,r)),r===void 0?n._$Cl=i:(n._$Co??=[])[r]=i),i!==void 0&&(t=O(e,i._$AS(e,t.values),i,r)),t}var Ee=class{constructor(e,t){this._$AV=[],this._$AN=void 0,this._$AD=e,this._$AM=t}get parentNode(){return this._$AM.parentNode}get _$AU(){return this._$AM._$AU}u(e){let{el:{content:t},parts:n}=this._$AD,r=(e?.creationScope??x).importNode(t,!0);D.currentNode=r;let i=D.nextNode(),a=0,o=0,s=n[0];for(;s!==void 0;){if(a===s.index){let t;s.type===2?t=new De(i,i.nextSibling,this,e):s.type===1?t=new s.ctor(i,s.name,s.strings,this,e):s.type===6&&(t=new Me(i,this,e)),this._$AV.push(t),s=n[++o]}a!==s?.index&&(i=D.nextNode(),a++)}return D.currentNode=x,r}p(e){let t=0;for(let n of this._$AV)n!==void 0&&(n.strings===void 0?n._$AI(e[t]):(n._$AI(e,n,t),t+=n.strings.length-2)),t++}},De=class e{get _$AU(){return this._$AM?._$AU??this._$Cv}constructor(e,t,n,r){this.type=2,this._$AH=E,this._$AN=void 0,this._$AA=e,this._$AB=t,this._$AM=n,this.options=r,this._$Cv=r?.isConnected??!0}get parentNode(){let e=this._$AA.parentNode,t=this._$AM;return t!==void 0&&e?.nodeType===11&&(e=t.parentNode),e}get startNode(){return this._$AA}get endNode(){return this._$AB}_$AI(e,t=this){e=O(this,e,t),de(e)?e===E||e==null||e===``?(this._$AH!==E&&this._$AR(),this._$AH=E):e!==this._$AH&&e!==T&&this._(e):e._$litType$===void 0?e.nodeType===void 0?pe(e)?this.k(e):this._(e):this.T(e):this.$(e)}O(e){return this._$AA.parentNode.insertBefore(e,this._$AB)}T(e){this._$AH!==e&&(this._$AR(),this._$AH=this.O(e))}_(e){this._$AH!==E&&de(this._$AH)?this._$AA.nextSibling.data=e:this.T(x.createTextNode(e)),this._$AH=e}$(e){let{values:t,_$litType$:n}=e,r=typeof n==`number`?this._$AC(e):(n.el===void 0&&(n.el=Te.createElement(Ce(n.h,n.h[0]),this.options)),n);if(this._$AH?._$AD===r)this._$AH.p(t);else{let e=new Ee(r,this),n=e.u(this.options);e.p(t),this.T(n),this._$AH=e}}_$AC(e){let t=Se.get(e.strings);return t===void 0&&Se.set(e.strings,t=new Te(e)),t}k(t){fe(this._$AH)||(this._$AH=[],this._$AR());let n=this._$AH,r,i=0;for(let a of t)i===n.length?n.push(r=new e(this.O(ue()),this.O(ue()),this,this.options)):r=n[i],r._$AI(a),i++;i<n.length&&(this._$AR(r&&r._$AB.nextSibling,i),n.length=i)}_$AR(e=this._$AA.nextSibling,t){for(this._$AP?.(!1,!0,t);e!==this._$AB;){let t=ie(e).nextSibling;ie(e).remove(),e=t}}setConnected(e){this._$AM===void 0&&(this._$Cv=e,this._$AP?.(e))}},Oe=class{get tagName(){return this.element.tagName}get _$AU(){return this._$AM._$AU}constructor(e,t,n,r,i){this.type=1,this._$AH=E,this._$AN=void 0,this.element=e,this.name=t,this._$AM=r,this.options=i,n.length>2||n[0]!==``||n[1]!==``?(this._$AH=Array(n.length-1).fill(new String),this.strings=n):this._$AH=E}_$AI(e,t=this,n,r){let i=this.strings,a=!1;if(i===void 0)e=O(this,e,t,0),a=!de(e)||e!==this._$AH&&e!==T,a&&(this._$AH=e);else{let r=e,o,s;for(e=i[0],o=0;o<i.length-1;o++)s=O(this,r[n+o],t,o),s===T&&(s=this._$AH[o]),a||=!de(s)||s!==this._$AH[o],s===E?e=E:e!==E&&(e+=(s??``)+i[o+1]),this._$AH[o]=s}a&&!r&&this.j(e)}j(e){e===E?this.element.removeAttribute(this.name):this.element.setAttribute(this.name,e??``)}},ke=class extends Oe{constructor(){super(...arguments),this.type=3}j(e){this.element[this.name]=e===E?void 0:e}},Ae=class extends Oe{constructor(){super(...arguments),this.type=4}j(e){this.element.toggleAttribute(this.name,!!e&&e!==E)}},je=class extends Oe{constructor(e,t,n,r,i){super(e,t,n,r,i),this.type=5}_$AI(e,t=this){if((e=O(this,e,t,0)??E)===T)return;let n=this._$AH,r=e===E&&n!==E||e.capture!==n.capture||e.once!==n.once||e.passive!==n.passive,i=e!==E&&(n===E||r);r&&this.element.removeEventListener(this.name,this,n),i&&this.element.addEventListener(this.name,this,e),this._$AH=e}handleEvent(e){typeof this._$AH==`function`?this._$AH.call(this.options?.host??this.element,e):this._$AH.handleEvent(e)}},Me=class{constructor(e,t,n){this.element=e,this.type=6,this._$AN=void 0,this._$AM=t,this.options=n}get _$AU(){return this._$AM._$AU}_$AI(e){O(this,e)}},Ne={M:se,P:b,A:ce,C:1,L:we,R:Ee,D:pe,V:O,I:De,H:Oe,N:Ae,U:je,B:ke,F:Me},Pe=re.litHtmlPolyfillSupport;Pe?.(Te,De),(re.litHtmlVersions??=[]).push(`3.3.3`);var Fe=(e,t,n)=>{let r=n?.renderBefore??t,i=r._$litPart$;if(i===void 0){let e=n?.renderBefore??null;r._$litPart$=i=new De(t.insertBefore(ue(),e),e,void 0,n??{})}return i._$AI(e),i},Ie=globalThis,Le=class extends y{constructor(){
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
super(...arguments),this.renderOptions={host:this},this._$Do=void 0}createRenderRoot(){let e=super.createRenderRoot();return this.renderOptions.renderBefore??=e.firstChild,e}update(e){let t=this.render();this.hasUpdated||(this.renderOptions.isConnected=this.isConnected),super.update(e),this._$Do=Fe(t,this.renderRoot,this.renderOptions)}connectedCallback(){super.connectedCallback(),this._$Do?.setConnected(!0)}disconnectedCallback(){super.disconnectedCallback(),this._$Do?.setConnected(!1)}render(){return T}};Le._$litElement$=!0,Le.finalized=!0,Ie.litElementHydrateSupport?.({LitElement:Le});var Re=Ie.litElementPolyfillSupport;Re?.({LitElement:Le}),(Ie.litElementVersions??=[]).push(`4.2.2`);var k=(e,t)=>C`<div class="caption">
    <h1 aria-live="polite" aria-atomic="true">${e}</h1>
    <p>${t}</p>
  </div>`,ze=e=>`t${e%4}`;function Be(e,t,n=``){let r=Math.max(12,t*.8);return w`<path class="body ${e}" d=${Ue(e,t)} />
    <text class="id ${e}" transform="scale(${r/12})" y="4.3">${n}</text>`}function Ve(e){let t=e*.37;return w`<circle r=${e} class="badge" />
    <path d="M${-t} ${-t}L${t} ${t}M${t} ${-t}L${-t} ${t}" class="cross" />`}var He=C`<div class="logo">
  <svg width="22" height="22" viewBox="-11 -11 22 22" aria-hidden="true">
    <circle r="8.5" fill="none" stroke="currentColor" stroke-width="4" />
    <circle r="3.2" class="t3 solid" /></svg
  ><span>NoriKV</span>
</div>`;function Ue(e,t){switch(e){case`leader`:return Ge(6,t*1.1);case`candidate`:case`pre_candidate`:return Ge(4,t*1.15);case`learner`:return We(t*.7);case`follower`:case`down`:return We(t)}}var We=e=>`M0 ${-e}a${e} ${e} 0 0 1 0 ${2*e}a${e} ${e} 0 0 1 0 ${-2*e}`;function Ge(e,t){return`M${Array.from({length:e},(n,r)=>{let i=2*Math.PI*r/e;return`${(t*Math.sin(i)).toFixed(1)} ${(-t*Math.cos(i)).toFixed(1)}`}).join(`L`)}Z`}
/**
* @license
* Copyright 2020 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/var{I:Ke}=Ne,qe=e=>e,Je=e=>e.strings===void 0,Ye=()=>document.createComment(``),Xe=(e,t,n)=>{let r=e._$AA.parentNode,i=t===void 0?e._$AB:t._$AA;if(n===void 0)n=new Ke(r.insertBefore(Ye(),i),r.insertBefore(Ye(),i),e,e.options);else{let t=n._$AB.nextSibling,a=n._$AM,o=a!==e;if(o){let t;n._$AQ?.(e),n._$AM=e,n._$AP!==void 0&&(t=e._$AU)!==a._$AU&&n._$AP(t)}if(t!==i||o){let e=n._$AA;for(;e!==t;){let t=qe(e).nextSibling;qe(r).insertBefore(e,i),e=t}}}return n},A=(e,t,n=e)=>(e._$AI(t,n),e),Ze={},Qe=(e,t=Ze)=>e._$AH=t,$e=e=>e._$AH,et=e=>{e._$AR(),e._$AA.remove()},tt={ATTRIBUTE:1,CHILD:2,PROPERTY:3,BOOLEAN_ATTRIBUTE:4,EVENT:5,ELEMENT:6},nt=e=>(...t)=>({_$litDirective$:e,values:t}),rt=class{constructor(e){
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
}get _$AU(){return this._$AM._$AU}_$AT(e,t,n){this._$Ct=e,this._$AM=t,this._$Ci=n}_$AS(e,t){return this.update(e,t)}update(e,t){return this.render(...t)}},it=(e,t)=>{
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
let n=e._$AN;if(n===void 0)return!1;for(let e of n)e._$AO?.(t,!1),it(e,t);return!0},at=e=>{let t,n;do{if((t=e._$AM)===void 0)break;n=t._$AN,n.delete(e),e=t}while(n?.size===0)},ot=e=>{for(let t;t=e._$AM;e=t){let n=t._$AN;if(n===void 0)t._$AN=n=new Set;else if(n.has(e))break;n.add(e),lt(t)}};function st(e){this._$AN===void 0?this._$AM=e:(at(this),this._$AM=e,ot(this))}function ct(e,t=!1,n=0){let r=this._$AH,i=this._$AN;if(i!==void 0&&i.size!==0){if(t){if(Array.isArray(r))for(let e=n;e<r.length;e++)it(r[e],!1),at(r[e]);else r!=null&&(it(r,!1),at(r))}else it(this,e)}}var lt=e=>{e.type==tt.CHILD&&(e._$AP??=ct,e._$AQ??=st)},ut=class extends rt{constructor(){super(...arguments),this._$AN=void 0}_$AT(e,t,n){super._$AT(e,t,n),ot(this),this.isConnected=e._$AU}_$AO(e,t=!0){e!==this.isConnected&&(this.isConnected=e,e?this.reconnected?.():this.disconnected?.()),t&&(it(this,e),at(this))}setValue(e){if(Je(this._$Ct))this._$Ct._$AI(e,this);else{let t=[...this._$Ct._$AH];t[this._$Ci]=e,this._$Ct._$AI(t,this,0)}}disconnected(){}reconnected(){}},dt=new WeakMap,ft=nt(class extends ut{render(e){
/**
* @license
* Copyright 2020 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
return E}update(e,[t]){let n=t!==this.G;return n&&this.rt(void 0),(n||this.lt!==this.ct)&&(this.G=t,this.ht=e.options?.host,this.rt(this.ct=e.element)),E}rt(e){if(this.G!==void 0){if(this.isConnected||(e=void 0),typeof this.G==`function`){let t=this.ht??globalThis,n=dt.get(t);n===void 0&&(n=new WeakMap,dt.set(t,n)),n.get(this.G)!==void 0&&this.G.call(this.ht,void 0),n.set(this.G,e),e!==void 0&&this.G.call(this.ht,e)}else this.G.value=e}}get lt(){return typeof this.G==`function`?dt.get(this.ht??globalThis)?.get(this.G):this.G?.value}disconnected(){this.lt===this.ct&&this.rt(void 0)}reconnected(){this.rt(this.ct)}}),pt=6e3;function mt({path:e,token:t,pauseMs:n},r){let i,a=!1,o=async()=>{let s=document.hidden?void 0:await ht(e,t);a||(i=setTimeout(()=>void o(),n),r(s))};return i=setTimeout(()=>void o()),()=>{a=!0,clearTimeout(i)}}async function ht(e,t){if(!/^(norikv_[!-~]{52})?$/.test(t))return{kind:`locked`,message:"that is not a token; a token has 59 characters, and begins with `norikv_`"};try{let n=await fetch(e,{headers:t?{authorization:`Bearer ${t}`}:{},cache:`no-store`,signal:AbortSignal.timeout(pt)});if(n.ok)return{kind:`data`,data:await n.json()};let{message:r=`status ${n.status}`}=await n.json();return{kind:n.status===401||n.status===403&&t!==``?`locked`:`refused`,message:r}}catch{return{kind:`silent`}}}var gt=new Intl.NumberFormat(`en`),_t=new Intl.ListFormat(`en-GB`),j=e=>gt.format(e),M=(e,t,n=`${t}s`)=>`${j(e)} ${e===1?t:n}`,vt=(e,t)=>`${e}${t.length===1?``:`s`} ${_t.format(t.map(String))}`,N=e=>e.charAt(0).toUpperCase()+e.slice(1),yt=e=>e instanceof Error?e.message:String(e),bt=[[`days`,864e5],[`h`,36e5],[`min`,6e4]];function P(e){let t=Math.min(4,Math.floor(Math.log2(Math.max(1,e))/10));return`${(e/1024**t).toFixed(+!!t)} ${[`B`,`KiB`,`MiB`,`GiB`,`TiB`][t]??``}`}function xt(e){let[t,n]=bt.find(([,t])=>e>=2*t)??[`s`,1e3];return`${j(Math.round(e/n))} ${t}`}var F=e=>C`${N(e).split("`").map((e,t)=>t%2?C`<code>${e}</code>`:e)}.`,St=e=>C`<span class="harm">${N(e)}</span>`,Ct=e=>new Date(e).toLocaleTimeString(`en-GB`);function wt(e,t,n){let r=performance.now()-t;return C`as node ${e} ${r<n?`sees it now`:`saw it ${xt(r)} ago`}`}function Tt(e,t,n=[]){let r=St(t===void 0?`this node`:`node ${t}`);return e.kind===`silent`?k(C`${r}, which serves this page, does not answer.`,C`${t===void 0?``:`Below is what it last saw.`} The page keeps asking.
    ${n.length?`The cluster may still serve: try ${n.slice(0,2).join(` or `)}.`:``}`):k(C`${r} cannot show the cluster.`,F(e.message))}var Et=e=>C`<main class="alone">${e?Tt(e):k(`Asking the nodes…`,``)}</main>`,Dt=8;function Ot(e){let t=kt(e),n=e.filter(({remedy:e})=>e===null);return C`<section class="card list" id="findings">
    <h2>
      ${t.length?`${M(t.length,`finding needs`,`findings need`)} attention`:C`<span class="good">✓ All is well</span>`}
      <small>as <code>norikv doctor</code> says it</small>
    </h2>
    <ul>
      ${t.map(({place:e,found:t,remedy:n})=>C`<li>
            <b>${N(e)}:</b> ${t}.
            <p>${F(n??``)}</p>
          </li>`)}
    </ul>
    <details ?open=${t.length===0&&n.length<=Dt}>
      <summary>${M(n.length,`check`)} passed</summary>
      ${n.map(({place:e,found:t})=>C`<p class="small">${F(`${e}: ${t}`)}</p>`)}
    </details>
  </section>`}function kt(e){let t=e.filter(({remedy:e})=>e!==null),n=t.filter(({check:e})=>e===`groups`).reverse(),r=[];for(let e of new Set([...n,...t])){let t=r.find(({found:t,remedy:n})=>t===e.found&&n===e.remedy);t?t.place+=`, ${e.place}`:r.push({...e})}return r}var At=(e,t)=>e.replicas.find(e=>e.node===t),jt=({state:e})=>e===`silent`||e===`halted`,Mt=({condition:e})=>e===`serves`||e===`degraded`,Nt=e=>e.arriving.length+e.leaving.length>0,Pt=12e4,Ft=class{#e=new Map;heard=new Map;#t;of(e){let t=this.#e.get(e.id)??{spans:[],commits:[]};return this.#e.set(e.id,t),t}add(e,t){for(let{id:n,state:r}of e.nodes)r!==`silent`&&r!==`invited`&&this.heard.set(n,t);for(let n of e.groups)It(this.of(n),n,this.#t??t,t);this.#t=t}interrupt(){this.#t=void 0}};function It(e,t,n,r){for(let{node:i,role:a,log:o}of t.replicas){let t=o?.term??0,s=e.spans.findLast(e=>e.node===i);s?.to===n&&s.role===a&&s.term===t?s.to=r:e.spans.push({node:i,role:a,term:t,from:n,to:r})}let i=At(t,t.leader)?.log?.commit;i!==void 0&&e.commit!==void 0&&i>e.commit&&r>n&&e.commits.push({from:n,to:r,entries:i-e.commit}),e.commit=i??(r>n?e.commit:void 0),e.spans=e.spans.filter(e=>e.to>r-Pt),e.commits=e.commits.filter(e=>e.from>r-Pt)}var Lt={no_majority:`without a majority`,unknown:`out of reach`,no_leader:`without a leader`,degraded:`short of a voter`,serves:`serving`},Rt={ready:`serves`,not_ready:`cannot serve`,halted:`has a failed disk`,silent:`does not answer`,invited:`has not joined yet`},zt={leader:`leader`,follower:`follower`,candidate:`candidate`,pre_candidate:`pre-candidate`,learner:`learner`,down:`missing`},Bt=({id:e})=>e===`map`?`the map`:`group ${e}`,Vt=({log:e})=>e?ze(e.term):`muted`,Ht=18,Ut=22,Wt=[Pt/6,Pt/2];function Gt(e,{spans:t,commits:n},r){let i=r-Math.min(...t.map(({from:e})=>e)),a=Wt.find(e=>e>=i)??12e4,o=e=>Math.max(0,100-100*(r-e)/a),s=[...new Set(t.map(({node:e})=>e))].sort((e,t)=>e-t),c=Ut+(s.length+1)*Ht,l=n.map(e=>({...e,rate:1e3*e.entries/(e.to-e.from)})),u=Math.max(...l.map(({rate:e})=>e)),d=l.find(({to:e})=>e===r)?.rate??0;return C`<footer>
    <div class="bar">
      <span
        ><b>${N(Bt(e))}</b> <span class="wide">as this page has seen it</span></span
      >
      <span class="gap">entries committed a second: ${j(Math.ceil(d))}</span>
    </div>
    <div
      id="lanes"
      role="img"
      aria-label="The roles in ${Bt(e)} over the last ${a/1e3} s"
    >
      <svg width="68" height=${c}>
        ${[...s.map(e=>`Node ${e}`),`Commits`].map((e,t)=>w`<text class="axis start" y=${Ut+t*Ht+12}>${e}</text>`)}
      </svg>
      <svg width="100%" height=${c}>
        ${[25,50,75].map(e=>w`<line class="grid" x1="${e}%" x2="${e}%" y1=${18} y2=${c} />
          <text class="axis" x="${e}%" y="12">−${a*(100-e)/1e5} s</text>`)}
        <text class="strong end" x="100%" y="12">latest</text>
        ${t.map(e=>{let t=o(e.to)-o(e.from);return w`<svg class="span ${ze(e.term)}" x="${o(e.from)}%" width="${t}%"
            y=${Ut+s.indexOf(e.node)*Ht} height="16">${Kt(e,t*innerWidth/100)}</svg>`})}
        ${l.map(({to:e,rate:t})=>w`<line class="commits" x1="${o(e)}%" x2="${o(e)}%"
          y1=${c} y2=${c-3-12*t/u} />`)}
      </svg>
    </div>
  </footer>`}function Kt({role:e,term:t},n){switch(e){case`leader`:return w`<rect class="solid" width="100%" height="16" rx="4" />
        ${n>125?w`<text class="id leader start" x="8" y="12">leads term ${t}</text>`:E}`;case`candidate`:case`pre_candidate`:return w`<rect class="body ${e}" y="3" width="100%" height="10" rx="3" />`;case`follower`:case`learner`:return w`<rect class="solid" opacity="0.45" y="6.5" width="100%" height="3" rx="1.5" />`;case`down`:return w`<line class="body down" x2="100%" y1="8" y2="8" />`}}var qt=20;function Jt(e){let t=e.replicas.flatMap(({log:e})=>e??[]),n=Math.max(0,Math.min(...t.map(({commit:e})=>e))-qt),r=Math.max(n+1,...t.map(e=>e.last)),i=e=>`${100*Math.max(0,e-n)/(r-n)}%`;return C`<section class="card" id="logs">
    <h2>
      ${N(Bt(e))}
      <span class="state ${Mt(e)?`muted`:`harm`}">${Lt[e.condition]}</span>
    </h2>
    <ul>
      ${e.replicas.map(e=>Yt(e,i))}
    </ul>
  </section>`}function Yt(e,t){let{node:n,role:r,log:i,lag:a}=e;return C`<li class=${Vt(e)}>
    <svg width="30" height="30" viewBox="-15 -15 30 30" role="img" aria-label="Node ${n}">
      ${Be(r,12,n)}
    </svg>
    <div>
      <svg width="100%" height="10" aria-hidden="true">
        ${i?w`<rect class="body" width=${t(i.last)} height="10" rx="3" />
            <rect class="solid" width=${t(i.commit)} height="10" rx="3" />`:w`<rect class="body down" width="100%" height="10" rx="3" />`}
      </svg>
      <p class="small">
        ${i?`applied ${j(i.applied)} · committed ${j(i.commit)} · last ${j(i.last)}`:`no report`}
        ${a?C`· <b>${M(a,`entry`,`entries`)} behind</b>`:E}
      </p>
    </div>
  </li>`}
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var Xt=(e,t,n)=>{let r=new Map;for(let i=t;i<=n;i++)r.set(e[i],i);return r},Zt=nt(class extends rt{constructor(e){if(super(e),e.type!==tt.CHILD)throw Error(`repeat() can only be used in text expressions`)}dt(e,t,n){let r;n===void 0?n=t:t!==void 0&&(r=t);let i=[],a=[],o=0;for(let t of e)i[o]=r?r(t,o):o,a[o]=n(t,o),o++;return{values:a,keys:i}}render(e,t,n){return this.dt(e,t,n).values}update(e,[t,n,r]){let i=$e(e),{values:a,keys:o}=this.dt(t,n,r);if(!Array.isArray(i))return this.ut=o,a;let s=this.ut??=[],c=[],l,u,d=0,f=i.length-1,p=0,m=a.length-1;for(;d<=f&&p<=m;)if(i[d]===null)d++;else if(i[f]===null)f--;else if(s[d]===o[p])c[p]=A(i[d],a[p]),d++,p++;else if(s[f]===o[m])c[m]=A(i[f],a[m]),f--,m--;else if(s[d]===o[m])c[m]=A(i[d],a[m]),Xe(e,c[m+1],i[d]),d++,m--;else if(s[f]===o[p])c[p]=A(i[f],a[p]),Xe(e,i[d],i[f]),f--,p++;else if(l===void 0&&(l=Xt(o,p,m),u=Xt(s,d,f)),l.has(s[d])){if(l.has(s[f])){let t=u.get(o[p]),n=t===void 0?null:i[t];if(n===null){let t=Xe(e,i[d]);A(t,a[p]),c[p]=t}else c[p]=A(n,a[p]),Xe(e,i[d],n),i[t]=null;p++}else et(i[f]),f--}else et(i[d]),d++;for(;p<=m;){let t=Xe(e,c[m+1]);A(t,a[p]),c[p++]=t}for(;d<=f;){let e=i[d++];e!==null&&et(e)}return this.ut=o,Qe(e,c),T}}),Qt=44,$t=28,en=Object.keys(Lt),tn=new Intl.NumberFormat(`en`,{notation:`compact`}),nn=e=>2*en.indexOf(e.condition)-Number(Nt(e)),rn=e=>e.toSorted((e,t)=>nn(e)-nn(t)),an=e=>Math.max(1,Math.floor((e-68)/(e<500?32:36)));function on({nodes:e,groups:t},n){let r=Math.ceil(t.length/n.columns),i=Math.floor(rn(t).indexOf(n.selected)/n.columns),a=Math.min(n.page??i,r-1),o=rn(t).slice(a*n.columns,(a+1)*n.columns);return C`<section aria-label="Groups">
    <div class="matrix">
      <svg width="68" height=${$t+e.length*Qt} aria-hidden="true">
        <text class="axis start" y="20">Group</text>
        ${e.map(cn)}
      </svg>
      ${Zt(o,({id:e})=>e,t=>ln(t,e,n))}
    </div>
    <div class="row muted">
      <span id="tally">${dn(t)}</span>
      ${r>1?fn(t,a,r,n):E}
    </div>
  </section>`}var sn=e=>$t+(e+.5)*Qt,cn=(e,t)=>w`<g transform="translate(0 ${sn(t)})">
    <text class="start ${jt(e)?`bad`:`strong`}" y="4">Node ${e.id}</text>
    ${jt(e)?w`<g transform="translate(58 0)">${Ve(7)}</g>`:E}
  </g>`;function ln(e,t,{selected:n,select:r}){let i=At(e,e.leader)?.log,a=i?`; node ${e.leader??``} leads term ${i.term}`:``;return C`<button
    title=${`${N(Bt(e))}: ${Lt[e.condition]}${a}`}
    aria-pressed=${e===n}
    @click=${()=>r(e.id)}
  >
    <svg width="100%" height=${$t+t.length*Qt} aria-hidden="true">
      <text class=${Mt(e)?`axis`:`bad`} x="50%" y="20">${e.id}</text>
      ${Mt(e)?E:w`<rect class="badge" y="26" width="100%" height="2" />`}
      ${t.map(({id:t},n)=>w`<svg x="50%" y=${sn(n)}>${un(e,t)}</svg>`)}
    </svg>
  </button>`}function un(e,t){let n=At(e,t),r=n?.lag?`−${tn.format(n.lag)}`:``;return e.arriving.includes(t)&&(r=`joins`),e.leaving.includes(t)&&(r=`goes`),w`${n?w`<g class=${Vt(n)}>${Be(n.role,10)}</g>`:w`<circle class="none" r="1.5" />`}
    <text class="note" y="21">${r}</text>`}function dn(e){return N(Object.entries(Lt).flatMap(([t,n])=>{let r=e.filter(e=>e.condition===t),i=r.filter(({id:e})=>e!==`map`).length,a=[i>0&&M(i,`group`),i<r.length&&`the map`].filter(Boolean);return r.length?[`${a.join(` and `)} ${n}`]:[]}).join(` · `))}function fn(e,t,n,{select:r,turn:i,columns:a}){return C`<div class="pager">
    <input aria-label="Go to group" placeholder="Go to group" size="10" @change=${t=>{let n=t.target,o=n.value.trim(),s=rn(e).findIndex(({id:e})=>e===o);n.setCustomValidity(s<0&&o?`There is no such group. Type its number, or map.`:``),!n.reportValidity()||s<0||(r(o),i(Math.floor(s/a)))}} />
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
  </div>`}function pn(e){let t=e.groups.filter(({id:e})=>e!==`map`),n=e.nodes.toSorted((e,t)=>Number(jt(t))-Number(jt(e)));return C`<section class="card list" id="nodes">
    <h2>${M(n.length,`node`)}</h2>
    <ul>
      ${n.map(e=>hn(e,t))}
    </ul>
  </section>`}var mn=e=>e.filter(Boolean).join(` · `);function hn(e,t){let{id:n,disk:r,zone:i,role:a}=e,o=t.filter(e=>At(e,n)).length,s=t.filter(({leader:e})=>e===n).length,c=t.filter(({arriving:e})=>e.includes(n)).length,l=t.filter(({leaving:e})=>e.includes(n)).length,u=Object.entries(e.beliefs).map(([e,t])=>`${e} according to ${t.length>4?M(t.length,`node`):vt(`node`,t)}`);return C`<li>
    <div class="split">
      <span class=${jt(e)?`harm`:``}><b>Node ${n}</b> ${Rt[e.state]}</span>
      <span class="small muted"
        >${mn([a!==`active`&&a,i&&`zone ${i}`,e.address])}</span
      >
    </div>
    <p class="small">
      ${mn([`Leads ${j(s)} of ${M(o,`group`)}`,c>0&&`gets ${j(c)}`,l>0&&`gives up ${j(l)}`,u.length>0&&`gossip: ${u.join(`; `)}`])}
    </p>
    ${r&&C`<p class="small split">
        Disk: ${e.stored_bytes?`${P(e.stored_bytes)} of replicas ·`:``}
        ${P(r.free_bytes)} of ${P(r.total_bytes)} free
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
  </li>`}function gn(e){let t=e.replicas.length,n=t>3?22:30,r=e.replicas.map((e,n)=>{let r=2*Math.PI*n/t,i=t===3?25-105*Math.cos(r):-90*Math.cos(r);return{own:e,x:122*Math.sin(r),y:t===1?0:i}}),i=e.replicas.map(({node:e,role:t})=>`node ${e} is ${zt[t]}`);return C`<svg
    id="ring"
    viewBox="-190 -160 380 320"
    role="img"
    aria-label="${N(Bt(e))}: ${i.join(`, `)}"
  >
    ${r.map((t,i)=>r.slice(i+1).map(r=>_n(e,t,r,n+12)))}
    ${r.map(t=>vn(e,t,n))}
  </svg>`}function _n(e,t,n,r){let[i,a]=n.own.node===e.leader?[n.own,t.own]:[t.own,n.own],o=i.node===e.leader&&a.role!==`down`,s=r/Math.hypot(n.x-t.x,n.y-t.y),[c,l]=[(n.x-t.x)*s,(n.y-t.y)*s];return w`<path class=${o?`link ${a.flow??``} ${Vt(i)}`:`grid`}
    d="M${t.x+c} ${t.y+l}L${n.x-c} ${n.y-l}" />`}function vn(e,{own:t,x:n,y:r},i){let a=r<-1?-1:1,o=e=>5+a*(i+18+18*e);return w`<g class=${Vt(t)} transform="translate(${n} ${r})">
    ${Be(t.role,i,t.node)}
    ${t.log?E:w`<g transform="translate(${i*.75} ${-i*.75})">${Ve(10)}</g>`}
    <text class="label ${t.log?`strong`:`bad`}" y=${o(0)}>
      ${zt[t.role]}${t.log&&w` · <tspan class="hue">term ${t.log.term}</tspan>`}
    </text>
    <text class="note" y=${o(1)}>${yn(e,t)}</text>
  </g>`}function yn(e,{node:t,flow:n,log:r}){return r&&n===`snapshot`?`receives a snapshot`:e.arriving.includes(t)?`joins the group`:e.leaving.includes(t)?`leaves the group`:r&&n===`probe`?`the leader probes its log`:``}var bn={no_majority:[`cannot serve`,`Without a majority, nothing there can be read or written.`],unknown:[`may not serve`,`Too few replicas can be reached from this node to tell.`],no_leader:[`must elect a leader`,`A majority is there. Requests wait for the election.`],stalled:[`cannot take writes`,`No majority has disks that answer.`],times_out:[`may time out`,`A node or a link is too slow for the requests.`],full:[`cannot take new data`,`A disk is full. Reads and deletions still work.`]};function xn({nodes:e,groups:t,outages:n,findings:r},i,a){let o=e.filter(({state:e})=>e===`silent`).map(({id:e})=>e),s=N(vt(`node`,o)),c=o.length===1?`does not answer`:`do not answer`,[l]=n;if(l){let[e,t]=bn[l.condition];return k(C`${St(l.groups)} ${e}.`,o.length?`${s} ${c}. ${t}`:t)}let u=t.filter(({id:e})=>e!==`map`).length,d=u===1?`The group serves`:`All ${M(u,`group`)} serve`;if(o.length){let e=Math.max(...o.map(e=>i.heard.get(e)??0)),t=e?`for ${xt(a-e)}`:`since this page was opened`;return k(C`${St(s)} ${c}. ${d}.`,`There has been no answer ${t}. Every group still has a majority and a leader.`)}let f=kt(r),p=f.at(-1);if(p)return k(`${d}, but ${M(f.length,`finding needs`,`findings need`)} attention.`,F(`${p.place}: ${p.found}`));let m=r.find(({check:e})=>e===`moves`);return k(t.some(Nt)?`${d} while replicas move.`:`${d}.`,C`Every node answers. ${m&&F(m.found)}`)}var Sn=1e3,Cn=class{session;#e;#t;#n;#r=new Ft;#i;#a;#o=8;#s=new ResizeObserver(([e])=>{e?.contentRect.width&&(this.#o=an(e.contentRect.width),this.session.update())});constructor(e){this.session=e}open(){this.#a=void 0;let e={path:`ui/overview`,token:this.session.token,pauseMs:Sn};this.#e??=mt(e,e=>this.#c(e))}close(){this.#e?.(),this.#e=void 0,this.#n=this.#t=void 0}#c(e){if(e?.kind===`locked`)this.session.lock(e.message);else if(e?.kind===`data`){let t=e.data;t.cluster!==this.#n?.overview.cluster&&(this.#r=new Ft),this.#n={overview:t,at:performance.now()},this.#r.add(t,this.#n.at),this.#i??=rn(t.groups)[0]?.id,this.#t=void 0}else this.#r.interrupt(),this.#t=e??this.#t;this.session.update()}status(){if(!this.#n)return;let{overview:e,at:t}=this.#n;return C`<span class="wide">Cluster <code>${e.cluster}</code>, </span
      >${wt(e.node,t,3*Sn)}`}render(){if(!this.#n)return Et(this.#t);let{overview:e,at:t}=this.#n,n=new URLSearchParams(location.hash.slice(1)).get(`group`)??this.#i,r=e.groups.find(({id:e})=>e===n),i=r??e.groups[0],a=this.#t;return C`<div class="view health ${a?`stale`:``}">
      <main>
        ${a?Tt(a,e.node,wn(e)):xn(e,this.#r,t)}
        <div class="stage" ${ft(this.#l)}>
          ${r?``:C`<p role="alert">This cluster has no group “${n?.slice(0,20)}”.</p>`}
          ${i&&this.#u(e,i)}
        </div>
        <aside>${Ot(e.findings)} ${pn(e)}</aside>
      </main>
      ${i&&Gt(i,this.#r.of(i),t)}
    </div>`}#l=e=>{this.#s.disconnect(),e&&this.#s.observe(e)};#u(e,t){let n=e=>location.replace(`#group=${e}`),r=e=>{this.#a=e,this.session.update()},i=this.#a??(location.hash===`#group=${t.id}`?void 0:0);return C`${on(e,{selected:t,select:n,columns:this.#o,page:i,turn:r})}
      <div class="group">${gn(t)} ${Jt(t)}</div>`}},wn=({node:e,nodes:t})=>t.flatMap(({id:t,state:n,address:r})=>t!==e&&n!==`silent`&&r?[`${r}/ui`]:[]),Tn=Symbol.for(`norikv-client.error`),I=class extends Error{code;reason;applied;next;name=`NoriKVError`;constructor(e,t,n,r){super(`${e}: ${t} (applied: ${n}); ${r}`),this.code=e,this.reason=t,this.applied=n,this.next=r,Object.defineProperty(this,Tn,{value:!0})}static[Symbol.hasInstance](e){return typeof e==`object`&&!!e&&Tn in e}},En=/norikv_[0-9a-f]{8}_[\w-]{16,}/gi;function L(e,t=`correct the call`){return new I(`invalid`,e.replace(En,`<a token>`),`no`,t)}function Dn(e,t=``){return new I(e.code,e.reason+t,`unknown`,`read the keys to see whether the write was applied`)}function R(e,...t){return e instanceof I&&t.includes(e.code)}function On(e){return R(e,`overloaded`,`no_leader`,`not_leader`,`timed_out`,`unreachable`)}async function z(e,t){try{return await t}catch(t){if(R(t,e))return;throw t}}var kn=2**31-1,An=new TextEncoder,jn=new TextDecoder(`utf-8`,{fatal:!0,ignoreBOM:!0});function Mn(e){try{return e===void 0?void 0:jn.decode(e)}catch{throw L(`the argument of text is not UTF-8 bytes`,`use it as it is`)}}function Nn(e){let[,t,n]=/^(\d+)-(\d+)$/.exec(typeof e==`string`?e:``)??[];if(!t||!n)throw L(`a version must be a string such as "3-41"`);return{term:BigInt(t),index:BigInt(n)}}function B(e,t){if(typeof t==`string`){if(/\p{Surrogate}/u.test(t))throw L(`${e} has half of a surrogate pair`);return An.encode(t)}if(In(t)===`Uint8Array`)return new Uint8Array(t);throw L(`${e} must be a string or a Uint8Array, not ${In(t)}`)}function Pn(e,t){return t===void 0?void 0:B(e,t)}function V(e,t,n=1,r=2**53-1){if(t!==void 0){if(typeof t==`number`&&Number.isInteger(t)&&t>=n&&t<=r)return t;throw L(`${e} must be a whole number from ${n} to ${r}`)}}function Fn(e,t){let n=Number.isSafeInteger(t)?BigInt(t):t;if(typeof n==`bigint`&&BigInt.asIntN(64,n)===n)return n;throw L(`${e} must be a safe integer, or a bigint of 64 bits`)}function H(e,t){if(t===void 0||typeof t==`boolean`)return t===!0;throw L(`${e} must be true or false`)}function U(e,t){if(In(t)!==`Array`)throw L(`${e} must be an array, not ${In(t)}`);return[...t]}function W(e,t,n){let r=n.join(`, `);if(In(t)!==`Object`)throw L(`${e} takes an object with ${r}`);let i=Object.keys(t).find(e=>!n.includes(e));if(i!==void 0)throw L(`${e} has no option ${i}`,`use ${r}`)}function In(e){return Object.prototype.toString.call(e).slice(8,-1)}function Ln(e){let t=[];for(let[n,r]of Object.entries(e)){if(r===void 0||r===!1)continue;let e=typeof r==`object`?Zn(r).replace(/[^\w.~-]/g,e=>`%${Xn(e.charCodeAt(0))}`):encodeURIComponent(String(r));t.push(`${n}=${n===`cursor`?e.replace(/^nkc1\./,`%6Ekc1.`):e}`)}return t.join(`&`)}function G(e){return JSON.parse(Mn(e).replace(/"(term|index)":\s*(\d+)/g,`"$1":"$2"`))}function Rn(e){return B(`the body`,JSON.stringify(e,(e,t)=>typeof t==`bigint`?String(t):t).replace(/"(term|index|by|number)":"(-?\d+)"/g,`"$1":$2`))}function zn(e){let t=[],n=0;for(let r;(r=e.indexOf(10,n))>=0;n=r+1)t.push(e.subarray(n,r));return[t,e.subarray(n)]}function Bn(e){let t=new Uint8Array(e.reduce((e,t)=>e+t.length,0)),n=0;for(let r of e)t.set(r,n),n+=r.length;return t}function Vn(e,t){let n=B(e,t);return typeof t==`string`?{[e]:t}:{[`${e}_b64`]:Yn(n)}}function Hn({ttlMs:e,expiresAtMs:t}){if(e!==void 0&&t!==void 0)throw L(`ttlMs and expiresAtMs both set the expiry`,`give only one`);return{ttl_ms:V(`ttlMs`,e),expires_at_ms:V(`expiresAtMs`,t,0)}}function Un(e,t){let n=e[`${t}_b64`];if(n===void 0)return B(t,e[t]);let r=atob(n);return new Uint8Array(r.length).map((e,t)=>r.charCodeAt(t))}function Wn(e){if(e===void 0)throw Error(`a field is missing`);return e}function Gn(e){let{term:t,index:n}=Wn(e.version);return`${t}-${n}`}function Kn({expires_at_ms:e}){return e===void 0?{}:{expiresAtMs:Math.min(e,2**53-1)}}function qn(e,t=Un(e,`key`)){return{key:t,value:Un(e,`value`),version:Gn(e),...Kn(e)}}function Jn({code:e,message:t,applied:n,next:r}){if([e,t,n,r].some(e=>typeof e!=`string`))throw Error(`the error is incomplete`);return e===`unauthenticated`?r="pass a valid token as `token`, or set NORIKV_TOKEN":e===`forbidden`&&t.includes(`only over TLS`)?(t=`this cluster accepts requests only over TLS`,r="set `ca` or NORIKV_CA to its `authority/ca.crt`, and do not write http://"):e===`invalid`&&(t=t.replace("`from`","`start`").replace("`to`","`end`")),new I(e,t,e===`idempotency_expired`?`unknown`:n,r)}function Yn(e){return btoa(Zn(e))}function Xn(e){return e.toString(16).padStart(2,`0`)}function Zn(e){let t=``;for(let n=0;n<e.length;n+=8192)t+=String.fromCharCode(...e.subarray(n,n+8192));return t}var Qn=class{origin;silenceMs;#e=new AbortController;#t;wasSilent=!1;constructor(e,t){this.origin=e,this.silenceMs=t}async send(e,t,n){let{signal:r}=this.#e,i={...n,signal:r,redirect:`manual`,cache:`no-store`},{status:a,headers:o,body:s}=await this.#r(()=>e(this.origin+t,i));if(this.#t=s?.getReader(),a===200)return o;let c=await this.readAll(),l;try{l=Jn(G(c))}catch{l=a>=502&&a<=504?this.lost(`status ${a}`):this.#n(`status ${a}`)}throw l}async read(){return(await this.#r(async()=>this.#t?.read()))?.value}async readAll(){let e=[];for(let t;t=await this.read();)e.push(t);return Bn(e)}decode(e){try{return e()}catch{throw this.#n(`the body is malformed`)}}close(){this.#e.abort()}lost(e,t=!0){return new I(`unreachable`,`${this.origin}: ${e}`,t?`unknown`:`no`,`check that the nodes run, and that their certificate is trusted`)}#n(e){return new I(`bad_response`,`${this.origin} did not answer like a NoriKV node: ${e}`,`unknown`,`check the endpoint`)}async#r(e){let t=Math.max(Math.ceil(this.silenceMs()),1),n=setTimeout(()=>{this.wasSilent=!0,this.close()},t);try{return await e()}catch(e){let{cause:n=e}=e,{message:r,code:i}=n,a=[r,i].find(Boolean)??`the request failed`,o=n!==e&&$n.test(`${i??``} ${a}`);throw this.lost(this.wasSilent?`no answer within ${t} ms`:a,!o)}finally{clearTimeout(n)}}},$n=/^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|NOT_CONNECTED) |error \(Connect\)/;function K(){let[e,t]=[performance.now(),Date.now()];return()=>Math.max(performance.now()-e,Date.now()-t)}function q(e,t){return new Promise(n=>{let r=()=>{clearTimeout(i),t?.removeEventListener(`abort`,r),n()},i=setTimeout(r,t?.aborted?0:Math.max(e,0));t?.addEventListener(`abort`,r)})}function er(e,t){let n=setTimeout(e,Math.max(t,0));return n.unref?.(),n}function tr(e){return nr(Math.min(10*2**e,250))}function nr(e){return e*(.5+Math.random()/2)}var rr=250,ir=8,J=class{text;ageMs=K();maybeApplied=!1;constructor(e=Array.from(crypto.getRandomValues(new Uint8Array(16)),Xn).join(``)){this.text=e}};function Y(e,t,n={}){let{queue:r=e.queue,leftMs:i=()=>1/0,attemptTimeoutMs:a}=n,{idempotency:o}=t,s=K();return r.run(()=>{let n=Math.min(s(),e.sinceServedMs()),r=Math.min(e.timeoutMs-n,i());if(r<=0)throw cr(new I(`unreachable`,`the call was queued behind calls that got no result`,`no`,`check that the nodes run, and try again`),o);return o&&!o.maybeApplied&&(o.ageMs=K()),ar(e,t,r,a)})}async function ar(e,t,n=e.timeoutMs,r=e.attemptTimeoutMs){let{idempotency:i}=t;lr(t);let a=K(),o=()=>n-a(),s,c=0;for(let n=1,a=0;;n++){let l=s?.code===`overloaded`;l&&e.overloadRetries++;let u=Math.min(e.silenceMs(a,r),o()),d=new Qn(e.pick(),()=>Math.min(u,o()));try{let n=await sr(e,d,t,u);return e.answered(d.origin),e.sinceServedMs=K(),n}catch(t){if(!(t instanceof I))throw t;i&&t.applied!==`no`&&(i.maybeApplied=!0);let n=d.wasSilent||t.code===`timed_out`;a+=Number(n||t.code===`overloaded`);let o=n&&u<r/2;if(!o&&(On(t)||t.code===`bad_response`)&&e.failed(d.origin,t),!On(t))throw e.sinceServedMs=K(),cr(t,i);s&&o||(s=t)}finally{l&&e.overloadRetries--}let f=n-e.origins.length;if(s.code===`overloaded`?await or(e,c++,o()):f>=0&&await q(Math.min(tr(f),o())),o()<=0)throw cr(s,i)}}async function or(e,t,n){let r=Math.min(Math.max(n/2,rr),n),i=K();do{let e=nr(rr*2**Math.min(t,3));await q(Math.min(e,r-i()))}while(e.overloadRetries>=ir&&i()<r)}async function sr(e,t,{method:n,path:r,query:i,body:a,idempotency:o,parse:s,unfinished:c,...l},u){let d={...l.headers};if(o){let e=o.maybeApplied?o.ageMs()+u:0;d[`idempotency-key`]=o.text,d[`idempotency-key-age`]=String(Math.ceil(e))}let f=Math.min(Math.max(Math.floor(u*.8),1),6e4),p=`${r}?${Ln({...i,timeout_ms:f})}`,m=await t.send(e.fetch,p,{method:n,headers:d,body:a??null}),h=await t.readAll(),g=t.decode(()=>s(h,m)),ee=c?.(g);if(ee)throw ee;return g}function cr(e,t){if(!t)return new I(e.code,e.reason,`no`,e.next);let n=R(e,`precondition_failed`,`idempotency_mismatch`,`not_a_number`,`overflow`);return t.maybeApplied&&e.applied===`no`&&!n?Dn(e):e}function lr({query:e={},body:t}){let n=Object.values(e).some(e=>typeof e==`object`&&e.length>4096);if(n||t&&t.length>2<<20)throw new I(`too_large`,n?`a key is over the limit of 1,024 bytes`:`the request is over 2 MiB`,`no`,`make it smaller, or split it`)}var ur=new Map([[`get`,[]],[`put`,[`value`,`ttlMs`,`expiresAtMs`]],[`delete`,[]],[`incr`,[`by`]],[`append`,[`value`]],[`rename`,[`to`]],[`expire`,[`ttlMs`,`expiresAtMs`]],[`persist`,[]]]);function dr(e){W(`txn`,e,[`compare`,`then`,`else`]);let{compare:t,then:n,else:r}={compare:[],then:[],else:[],...e},i={compare:U(`compare`,t).map(pr),then:U(`then`,n).map(fr),else:U(`else`,r).map(fr)},a=[...i.then,...i.else].some(e=>e.op!==`get`);return{method:`POST`,path:`/txn`,query:{across_groups:!0},body:Rn(i),idempotency:a?new J:void 0,parse:e=>{let{succeeded:t,results:n}=G(e);return{succeeded:t,results:n.map(mr)}}}}function fr(e){let t=ur.get(e?.op??``);if(!t)throw L(`a step needs an op: ${[...ur.keys()].join(`, `)}`);return W(`the step ${e.op}`,e,[`op`,`key`,...t]),{op:e.op===`incr`?`increment`:e.op,...Vn(`key`,e.key),...(e.op===`put`||e.op===`append`)&&Vn(`value`,e.value),...(e.op===`put`||e.op===`expire`)&&Hn(e),...e.op===`incr`&&e.by!==void 0&&{by:Fn(`by`,e.by)},...e.op===`rename`&&Vn(`to`,e.to)}}function pr(e){W(`a comparison`,e,[`key`,`exists`,`version`,`value`,`relation`,`number`]);let t=Vn(`key`,e.key);switch(Object.keys(e).sort().join()){case`exists,key`:{let{exists:n}=e;return{...t,exists:H(`exists`,n??null)}}case`key,version`:return{...t,version:Nn(e.version)};case`key,value`:return{...t,...Vn(`value`,e.value)};case`key,number,relation`:{let{relation:n,number:r}=e;return{...t,relation:n,number:Fn(`number`,r)}}}throw L(`a comparison takes one of exists, version, value, or relation with number`)}function mr(e){return{...e.exists!==void 0&&{exists:e.exists},...(e.value??e.value_b64)!==void 0&&{value:Un(e,`value`)},...e.version&&{version:Gn(e)},...e.length!==void 0&&{length:e.length},...Kn(e)}}async function hr(e,t){let n=U(`writes`,t).map(fr);if(n.some(({op:e})=>e!==`put`&&e!==`delete`))throw L(`a batch can only put and delete`,`use txn`);if(n.length===0)return[];let r=new J,i=[];function a(e,t){let n=i[t];return n?.version?n:e.error?{error:o(Jn(e.error))}:{version:Gn(e)}}function o(e){let t=R(e,`invalid`,`too_large`);return r.maybeApplied&&e.applied===`no`&&!t?Dn(e):e}try{return await Y(e,{method:`POST`,path:`/batch`,body:Rn({writes:n}),idempotency:r,parse:e=>{let{results:t}=G(e);if(t.length!==n.length)throw Error(`a result is missing`);return i=t.map(a),r.maybeApplied||=i.some(({error:e})=>e?.applied!==`no`),i},unfinished:e=>e.find(({error:e})=>On(e))?.error})}catch(e){if(i.length===0)throw e;return i.map(e=>e.error?{error:o(e.error)}:e)}}function gr(e){return{method:`GET`,path:`/kv/`,query:{key:B(`key`,e)},parse:(e,t)=>{if(!t.get(`etag`)?.match(/"\d+-\d+"/))throw Error(`the version is missing`);return{value:e,ttlMs:Number(t.get(`norikv-ttl-ms`)??1/0)}}}}function _r(e,t){let n=U(`keys`,e).map(e=>B(`key`,e));return{method:`POST`,path:`/get`,query:{atomic:t},body:Rn({keys_b64:n.map(Yn)}),parse:e=>{let{results:t}=G(e);if(t.length!==n.length)throw Error(`a result is missing`);return t.map((e,t)=>e.exists?qn(e,n[t]):void 0)}}}function vr(e,t,n){return W(`put`,n,[`ttlMs`,`expiresAtMs`,`ifVersion`,`ifAbsent`]),{...Cr(`PUT`,`/kv/`,e,wr(n)),headers:Tr(n),body:B(`value`,t)}}function yr(e,t){return W(`delete`,t,[`ifVersion`]),{...Cr(`DELETE`,`/kv/`,e,{existed:!0}),headers:Tr(t),parse:e=>Wn(G(e).existed)}}function br(e,t){return{...Cr(`POST`,`/incr/`,e,{by:Fn(`by`,t)}),parse:e=>BigInt(G(e).value_text)}}function xr(e,t){return W(`expire`,t,[`ttlMs`,`expiresAtMs`]),Cr(`PUT`,`/ttl/`,e,wr(t))}function Sr(e){return Cr(`DELETE`,`/ttl/`,e,{})}function Cr(e,t,n,r){return{method:e,path:t,query:{key:B(`key`,n),...r},idempotency:new J,parse:e=>Gn(G(e))}}function wr(e){let{ttl_ms:t,expires_at_ms:n}=Hn(e);return{ttl:t&&`${t}ms`,expires_at_ms:n}}function Tr(e){let t=H(`ifAbsent`,e.ifAbsent);if(!(`ifVersion`in e))return t?{"if-none-match":`*`}:{};if(t)throw L(`ifVersion and ifAbsent exclude each other`,`give only one`);let{term:n,index:r}=Nn(e.ifVersion);return{"if-match":`"${n}-${r}"`}}var Er=5e3;async function Dr(e,t,n){W(`watch`,n,[`cursor`,`expiries`]);let{cursor:r=``}=n;if(typeof r!=`string`||n.cursor===``)throw L("cursor must be the `cursor` of a scan or a watch, or undefined");let i={prefix:B(`prefix`,t),expiries:H(`expiries`,n.expiries)},a=new AbortController,o=Or(e,{...i,cursor:r},a.signal);r=(await o.next()).value?.cursor??r;let s={events:[],cursor:r};async function*c(){try{for(;!a.signal.aborted;){let e=s.events.pop();s.events.length===0&&(r=s.cursor),e?yield e:(s=(await o.next()).value??s,s.events.reverse())}}finally{await o.return(void 0),o=Or(e,{...i,cursor:s.cursor},a.signal),l=c()}}let l=c();return{get cursor(){return r},close:()=>a.abort(),[Symbol.asyncIterator]:()=>l}}async function*Or(e,t,n){let r=()=>n.aborted,i,a;for(;!r();){let o=e.silenceMs(i?.silences??0),s=a?.others.shift()??e.pick(),c=new Qn(s,()=>o),l=()=>c.close();n.addEventListener(`abort`,l);try{let n=`/watch?${Ln({...t})}`;await c.send(e.fetch,n,{method:`GET`,headers:{},body:null}),t.cursor&&(yield{events:[],cursor:t.cursor}),o+=Er;for await(let e of kr(c))t={...t,cursor:e.cursor},i=a=void 0,yield e}catch(t){if(r())return;if(!(t instanceof I))throw t;t.code===`bad_response`&&e.failed(s,t);let o=new I(t.code,t.reason,`no`,t.next);if(t.code===`compacted`)a??={error:t,others:e.after(s)};else if(On(t)||R(t,`internal`,`corrupt`,`no_space`))e.failed(s,t);else throw o;if(a?.others.length===0)throw a.error;if(i??={elapsedMs:K(),failures:0,silences:0},!a&&i.elapsedMs()>=e.timeoutMs)throw o;i.silences+=Number(c.wasSilent),await q(tr(i.failures++),n)}finally{n.removeEventListener(`abort`,l),l()}}}async function*kr(e){let t=[],n=[];for(let r;r=await e.read();){if(t.push(r),!r.includes(10))continue;let[i,a]=zn(Bn(t));t=[a];for(let t of i){let r=e.decode(()=>Ar(G(t)));if(r instanceof I)throw r;typeof r==`string`?(yield{events:n,cursor:r},n=[]):n.push(r)}}throw e.lost(`the node ended the watch`)}function Ar(e){switch(e.event){case`put`:return{type:`put`,...qn(e)};case`delete`:{let t=e.expired===!0;return{type:`delete`,key:Un(e,`key`),version:Gn(e),expired:t}}case`cursor`:return Wn(e.cursor);default:return Jn(e)}}var jr=1e3,Mr=32,Nr=`the lock has expired, or another client removed it`;async function Pr(e,t,n){W(`lock`,n,[`ttlMs`,`waitMs`,`owner`]);let r={cluster:e,key:B(`key`,t),owner:Pn(`owner`,n.owner)??B(`owner`,`norikv-client`),ttlMs:V(`ttlMs`,n.ttlMs,1,kn)??1e4},i=V(`waitMs`,n.waitMs,0)??1/0,a=K(),o=()=>i-a(),s=i<1/0,c=!1,l;for(let e=0;;){let t=l??=new J;try{let n=await Rr(r,t);if([l,s,e]=[void 0,!0,0],!n){if(await Fr(r,o))continue;return}if(t.ageMs()<r.ttlMs)return Lr(r,n,t);if(await Hr(r,n),c)throw Ur(`the lock expired twice while it was being taken`);c=!0}catch(n){let r=R(n,`idempotency_expired`);if(s||=!R(n,`unreachable`),!s||!(On(n)||r)||o()<=0)throw n;(r||!t.maybeApplied)&&(l=void 0),await q(tr(e++))}}}async function Fr(e,t){if(t()<=0)return!1;let{cluster:n,key:r}=e,i=new AbortController,a=new AbortController,o;try{for(;t()>0;){n.lockWatches<Mr&&(o??=Ir(e,i.signal,()=>a.abort()).catch(()=>void 0)),a=new AbortController;let s=await z(`not_found`,Y(n,gr(r),{queue:n.lockQueue,leftMs:t}));if(!s)return!0;await q(Math.min(s.ttlMs+10,jr,t()),a.signal)}return!1}catch(e){if(On(e))return t()>0;throw e}finally{i.abort()}}async function Ir({cluster:e,key:t},n,r){e.lockWatches++;try{let i=!1;for await(let a of Or(e,{prefix:t,cursor:``,expiries:!1},n))(a.events.some(e=>!e.value&&e.key.length===t.length)||!i)&&r(),i=!0}finally{e.lockWatches--}}function Lr(e,t,n){let r=new AbortController,[i,a]=[t,n.ageMs],o=[],s,c,l=()=>e.ttlMs-a(),u=()=>!c&&!r.signal.aborted;function d(e=`the lock was not renewed in time`){o.forEach(clearTimeout),u()&&r.abort(Ur(e))}function f(){o.forEach(clearTimeout),u()&&(o=[er(()=>void(s=p()),l()-e.ttlMs*2/3),er(()=>d(),l())])}async function p(){let t=new J;for(let n=0;u()&&l()>0;n++)try{let n=await zr(e,i,t,l());n?[i,a]=[n,t.ageMs]:d(Nr),f();return}catch{await q(tr(n))}}return f(),{token:t,get signal(){return l()<=0&&d(),r.signal},release(){return l()<=0&&d(),o.forEach(clearTimeout),c??=(async()=>{if(await s,!r.signal.aborted&&!await Hr(e,i)&&r.abort(Ur(Nr)),r.signal.aborted)throw r.signal.reason})()}}}function Rr(e,t){let{cluster:n}=e;return z(`precondition_failed`,Y(n,Br(e,{ifAbsent:!0},t),{queue:n.lockQueue,attemptTimeoutMs:Vr(e)}))}function zr(e,t,n,r){let{cluster:i}=e;return z(`precondition_failed`,ar(i,Br(e,{ifVersion:t},n),Math.min(i.timeoutMs,r),Vr(e)))}function Br({key:e,owner:t,ttlMs:n},r,i){return{...vr(e,t,{...r,ttlMs:n}),idempotency:i}}function Vr({cluster:e,ttlMs:t}){return Math.min(Math.max(t/9,500),e.attemptTimeoutMs)}function Hr({cluster:e,key:t},n){return z(`precondition_failed`,ar(e,yr(t,{ifVersion:n})))}function Ur(e){return new I(`lock_lost`,e,`unknown`,`stop the work that it protects and check it, or use a longer ttlMs`)}var Wr=[`prefix`,`start`,`end`];function Gr(e,t){W(`scan`,t,[...Wr,`reverse`,`limit`,`pageSize`,`keysOnly`,`delimiter`]);let n=V(`limit`,t.limit,0)??1/0,r=V(`pageSize`,t.pageSize)??1e3,i={...Yr(t),reverse:H(`reverse`,t.reverse),keys_only:H(`keysOnly`,t.keysOnly),delimiter:Pn(`delimiter`,t.delimiter)},a;return{get cursor(){if(!a)throw L(`the scan has no cursor yet`,`iterate over it first`);return a},async*[Symbol.asyncIterator](){let t={};for(let o=n;o>0;){let n=await Kr(e,{...i,...t,limit:Math.min(r,o)});a=n.position,t={cursor:n.entries.at(-1)?.key.slice(),watch_cursor:a},o=n.hasMore?o-n.entries.length:0,yield*n.entries}}}}function Kr(e,t){return Y(e,{method:`GET`,path:`/kv`,query:t,parse:(e,t)=>{let n=t.get(`norikv-watch-cursor`),[r,i]=zn(e);if(!n||i.length>0)throw Error(`the page is incomplete`);return{entries:r.map(e=>{let t=G(e);return{...qn({value:``,...t}),...t.folder&&{folder:!0}}}),position:n,hasMore:t.get(`norikv-cursor`)!==null}}})}async function qr(e,t){W(`count`,t,Wr);let n=Yr(t),r=0;do{let t=await Y(e,{method:`GET`,path:`/count`,query:n,parse:Xr});r+=t.keys,n.continuation=t.continuation}while(n.continuation);return r}async function Jr(e,t){W(`deleteRange`,t,[...Wr,`confirm`]);let n=H(`confirm`,t.confirm),{prefix:r,from:i,to:a}=Yr(t),o=Wr.filter(e=>e in t),s=o.find(e=>!t[e]?.length);if(!n&&(s||o.length===0))throw L(`${s??`the range`} is empty or undefined, which could delete every key`,`give it a value, or add confirm: true`);let c={prefix:r,from:i,to:a?.length?a:void 0,all:n},l={method:`DELETE`,path:`/kv`,parse:Xr},{continuation:u}=await Y(e,{...l,query:{...c,prepare:!0}}),{text:d}=new J,f=0;try{for(;u;){let t=new J(d),n=await Y(e,{...l,query:{...c,continuation:u},idempotency:t});f+=n.keys,u=n.continuation}}catch(e){throw f===0||!(e instanceof I)?e:Dn(e,`; earlier requests of the deletion removed ${f} keys`)}return f}function Yr({prefix:e,start:t,end:n}){return{prefix:Pn(`prefix`,e),from:Pn(`start`,t),to:Pn(`end`,n)}}function Xr(e){let t=G(e);return{keys:Wn(t.count??t.deleted),continuation:t.continuation}}async function Zr(e,t){if(typeof t!=`function`)throw L(`run takes a function`);let n=K();for(let r=1;;r++){let i=new Qr(e),a=(async()=>t(i))(),[{status:o}]=await Promise.allSettled([a]);if(await i.commit(o===`fulfilled`))return a;if(n()>=e.timeoutMs)throw new I(`timed_out`,`other clients changed the transaction's keys in each of ${r} attempts`,`no`,`try again, or use txn, which waits its turn`);await q(tr(r-1))}}var Qr=class{cluster;#e=new Map;#t=[];#n=new Map;#r=!1;constructor(e){this.cluster=e}async get(e){let[t,n]=this.#a(e),r=this.#n.get(n);if(r)return r.op===`put`?r.value.slice():void 0;let i=this.#e.get(n)??this.#i(t);return this.#e.set(n,i),(await i)?.value.slice()}put(e,t,n={}){W(`put`,n,[`ttlMs`,`expiresAtMs`]);let[r,i]=this.#a(e);this.#n.set(i,{op:`put`,key:r,value:B(`value`,t),...n})}delete(e){let[t,n]=this.#a(e);this.#n.set(n,{op:`delete`,key:t})}async commit(e){this.#r=!0;let[t,n]=[this.#t,e?[...this.#n.values()]:[]];return n.length===0&&t.length<=1||(await Y(this.cluster,dr({compare:t,then:n}))).succeeded}async#i(e){let[t]=await Y(this.cluster,_r([e],!1));return this.#t.push(t?{key:e,version:t.version}:{key:e,exists:!1}),t}#a(e){if(this.#r)throw L(`the transaction has ended`,`await its work within run`);let t=B(`key`,e);return[t,Yn(t)]}},$r=class{#e;constructor(e){this.#e=e}async get(e){return(await z(`not_found`,Y(this.#e,gr(e))))?.value}async getEntry(e){return(await Y(this.#e,_r([e],!1)))[0]}async getMany(e,t={}){W(`getMany`,t,[`atomic`]);let n=H(`atomic`,t.atomic);return U(`keys`,e).length===0?[]:(await Y(this.#e,_r(e,n))).map(e=>e?.value)}async put(e,t,n={}){return Y(this.#e,vr(e,t,n))}async delete(e,t={}){return Y(this.#e,yr(e,t))}async compareAndSet(e,t,n){let r=t===void 0?{key:e,exists:!1}:{key:e,value:t};return(await this.txn({compare:[r],then:[{op:`put`,key:e,value:n}]})).succeeded}async incr(e,t=1){return Y(this.#e,br(e,t))}async expire(e,t){return await z(`not_found`,Y(this.#e,xr(e,t)))!==void 0}async persist(e){return await z(`not_found`,Y(this.#e,Sr(e)))!==void 0}batch(e){return hr(this.#e,e)}scan(e={}){return Gr(this.#e,e)}count(e={}){return qr(this.#e,e)}deleteRange(e){return Jr(this.#e,e)}async txn(e){return Y(this.#e,dr(e))}run(e){return Zr(this.#e,e)}watch(e,t={}){return Dr(this.#e,e,t)}lock(e,t={}){return Pr(this.#e,e,t)}},ei=32,ti=class{#e=ei;#t=[];#n=[];async run(e){this.#e>0?this.#e--:await new Promise(e=>this.#t.push(e));try{return await e()}finally{this.#n.length===0&&(this.#n=this.#t.splice(0).reverse());let e=this.#n.pop();e?e():this.#e++}}},ni=[`token`,`allowPlaintextToken`,`timeoutMs`,`attemptTimeoutMs`],ri=1e4,ii=class{origins;timeoutMs;attemptTimeoutMs;fetch;queue=new ti;lockQueue=new ti;lockWatches=0;overloadRetries=0;sinceServedMs=()=>1/0;#e=new Map;#t;constructor(e,t,{fetch:n,scheme:r}){W(`Client`,t,ni);let i=typeof e==`string`?e.split(`,`):e;if(this.origins=[...new Set(U(`endpoints`,i).map(e=>ai(e,r)))],!this.origins[0])throw L(`the list of endpoints is empty`);this.#t=this.origins[0],this.timeoutMs=V(`timeoutMs`,t.timeoutMs,1,kn)??3e4,this.attemptTimeoutMs=V(`attemptTimeoutMs`,t.attemptTimeoutMs,1,6e4)??Math.min(2e3,this.timeoutMs/Math.min(this.origins.length,2));let a=oi(this.origins,t);this.fetch=(e,t)=>n(e,{...t,headers:{...t.headers,...a}})}pick(){let e=performance.now(),t=[this.#t,...this.after(this.#t)].find(t=>(this.#e.get(t)??0)<=e);return this.#t=t??this.#t}after(e){let t=this.origins.indexOf(e);return[...this.origins.slice(t+1),...this.origins.slice(0,t)]}answered(e){this.#e.delete(e)}failed(e,t){R(t,`unreachable`,`bad_response`)&&this.#e.set(e,performance.now()+ri),this.#t===e&&(this.#t=this.after(e)[0]??e)}silenceMs(e,t=this.attemptTimeoutMs){return t*2**Math.min(Math.floor(e/this.origins.length),4)}};function ai(e,t){let n=`write HOST:PORT or https://HOST:PORT, with an IPv6 address in brackets`;if(typeof e!=`string`||e.includes(`@`)||e.match(En))throw L(`an endpoint must be a string without a user name or a token`,n);let r=e.trim();try{let e=new URL(/:\d+\/?$/.test(r)&&!r.includes(`://`)?`${t}://${r}`:r);if(/^https?:$/.test(e.protocol)&&e.href===`${e.origin}/`)return e.origin}catch{}throw L(`the endpoint "${r}" is not the address of a node`,n)}function oi(e,t){let n=H(`allowPlaintextToken`,t.allowPlaintextToken),r=t.token;if(r===void 0)return{};if(typeof r!=`string`||!/^[!-~]+$/.test(r.trim()))throw L(`the token is empty or malformed`,"use one from `norikv token create`");let i=/^https:|^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/,a=e.find(e=>!i.test(e));if(a&&!n)throw L(`the token would travel to ${a} in plain text`,"give the cluster's `ca`, write https://, or set allowPlaintextToken");return{authorization:`Bearer ${r.trim()}`}}var si=class extends $r{constructor(e,t,n){let{origin:r}=location,i=async(e,t)=>{let i=await fetch(`.${e.slice(r.length)}`,t);return n(i),i},a={token:e||void 0,timeoutMs:t,attemptTimeoutMs:t/3},o={fetch:i,scheme:`https`};super(new ii(r,{...a,allowPlaintextToken:!0},o))}},ci=e=>e instanceof I&&e.code===`precondition_failed`;function li(e){return e instanceof I?e.code===`unreachable`?`The node that serves this page does not answer.`:e.code===`no_leader`?`A group has no leader; the health shows why.`:`${N(e.reason)}.`:`${N(yt(e))}.`}function ui(e){let t=e instanceof I&&e.applied!==`no`;return`${li(e)} ${t?`The write may have been applied.`:`Nothing was written.`}`}var di=new TextEncoder,fi=new TextDecoder(`utf-8`,{fatal:!0,ignoreBOM:!0}),X=e=>di.encode(e);function Z(e){try{return fi.decode(e)}catch{return}}var pi=(e,t)=>t.every((t,n)=>e[n]===t),mi=(e,t)=>e.length===t.length&&pi(e,t),Q=e=>Zn(e).replace(/[^\w.~:/-]/g,e=>`%${Xn(e.charCodeAt(0))}`),hi=e=>Bn(e.split(/%([\da-f]{2})/i).map((e,t)=>t%2?Uint8Array.of(parseInt(e,16)):X(e))),gi=nt(class extends rt{constructor(){
/**
* @license
* Copyright 2021 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
super(...arguments),this.key=E}render(e,t){return this.key=e,t}update(e,[t,n]){return t!==this.key&&(Qe(e),this.key=t),n}}),_i=/((?:[\p{C}\p{Default_Ignorable_Code_Point}]|[^\S ]|^ | $)+)/u,vi=/((?:[^ -~]|^ | $)+)/;function yi(e){let t=Z(e),n=t?.split(_i)??Zn(e).split(vi),r=e=>{let n=t===void 0?Array.from(e,e=>e.charCodeAt(0)):X(e);return C`<span class="escape"
      >${Array.from(n,e=>`\\x${Xn(e)}`).join(``)}</span
    >`};return C`<bdi class="name">${n.map((e,t)=>t%2?r(e):e)}</bdi>`}var bi={text:`Text`,json:`JSON`,hex:`Hex`},xi=e=>queueMicrotask(()=>e?.focus());function Si(e,t,n){let{found:r,edit:i,notice:a,readError:o}=e,s=!i||i.conflict!==void 0;return gi(e,C`<section class="card" id="value">
      <h2>${yi(e.key)}</h2>
      <p role="status" class=${a?a.isHarm?`harm`:`good`:``}>
        ${a?.text??(e.isWriting?`Writing…`:``)}
      </p>
      ${o&&C`<p class="harm" role="alert">${o}</p>`}
      ${i&&Ei(e,i)} ${i?.conflict?C`<h3>What the key holds now</h3>`:``}
      ${r===void 0&&!o?C`<p>Reading…</p>`:``}
      ${r===null&&s?C`<p id="absent">There is no such key.</p>`:``}
      ${r&&s?[Ci(r.entry,n),wi(e,r.content)]:``}
      ${t&&r&&!i?Ti(e):``}
      ${i?.conflict===`shown_whole`?Di(e,r?.entry??null):``}
      ${i?.conflict===`shown_in_parts`?C`<p id="elsewhere" class="row">Your value could undo changes in parts that are not shown. Copy your text, discard the edit, and begin again.</p>`:``}
    </section>`)}function Ci({version:e,value:{length:t},expiresAtMs:n},r){return C`<p id="facts">
    Version <b>${e}</b> · ${P(t)} ·
    ${n===void 0?`does not expire`:(e=>e>r?`expires in ${xt(e-r)}`:`has expired`)(n)}
  </p>`}function wi(e,t){let{format:n,part:r}=e,i=t.parts(n);return C`<div class="row">
      ${t.formats.map(t=>C`<button aria-pressed=${t===n} @click=${()=>e.show(t,0)}>
            ${bi[t]}
          </button>`)}
      ${t.formats.length===1?C`<span class="small muted">The value is not UTF-8.</span>`:``}
      ${i>1?C`<label class="pager"
              >Part
              <input type="number" min="1" max=${i} .value=${`${r+1}`} @change=${t=>e.show(n,Math.floor(t.target.valueAsNumber||1)-1)} />
              of ${j(i)}</label
            >`:``}
    </div>
    <pre class=${n} role="group" aria-label="Value" tabindex="0">${e.shown}</pre>`}function Ti(e){let{doomed:t,isWriting:n}=e;return t?C`<div class="row" role="alertdialog" aria-labelledby="question">
    <span id="question">Delete this key at version ${t.version}? That cannot be undone.</span>
    <button ?disabled=${n} @click=${()=>e.cancel()} ${ft(xi)}>Keep it</button>
    <button class="harm" ?disabled=${n} @click=${()=>void e.delete()}>
      Delete it
    </button>
  </div>`:C`<div class="row">
      <button @click=${()=>e.beginEdit()}>Edit</button>
      <button @click=${()=>e.askToDelete()}>Delete…</button>
    </div>`}function Ei(e,{base:t,draft:n,conflict:r}){return C`<p class="small">${[`You edit version ${t.version} as ${n.format}.`,n.hasReturns&&`␍ stands for a carriage return.`,t.expiresAtMs!==void 0&&`The expiry stays.`].filter(Boolean).join(` `)}</p>
    <textarea
      aria-label="New value"
      spellcheck="false"
      autocomplete="off"
      ?readonly=${e.isWriting}
      .value=${n.text}
      @input=${e=>n.text=e.target.value}
      ${ft(xi)}
    ></textarea>
    <div class="row">
      <button
        class="main"
        ?disabled=${e.isWriting||r!==void 0}
        @click=${()=>void e.save(t)}
      >
        Save
      </button>
      <button ?disabled=${e.isWriting} @click=${()=>e.cancel()}>Discard the edit</button>
    </div>`}var Di=(e,t)=>C`<div class="row">
    <button ?disabled=${e.isWriting} @click=${()=>void e.save(t)}>
      ${t?`Replace version ${t.version} with my value`:`Create it again, without expiry`}
    </button>
  </div>`,Oi=[`:`,`/`,`.`,``],ki=1025;function Ai(e){let t=e=>{let t=RegExp(`[?&]${e}=([^&]*)`).exec(location.hash)?.[1];return t===void 0?void 0:hi(t).slice(0,ki)},[n]=e,r=t(`by`),i=Oi.find(e=>e&&n?.at(-1)===e.charCodeAt(0));return{prefix:t(`prefix`)??(n&&e.length===1?n:X(``)),delimiter:Oi.find(e=>r&&e===Z(r))??i??`:`,key:t(`key`)}}var ji=({prefix:e,delimiter:t,key:n})=>`#keys?prefix=${Q(e)}&by=${t}${n?`&key=${Q(n)}`:``}`,Mi=(e,t)=>t.length===0?X(``):t.find(t=>pi(e,t));function Ni({prefix:e,delimiter:t},n){let r=[n.length];for(let i=n.length;i<e.length;i++)e[i]===t.charCodeAt(0)&&r.push(i+1);let i=Z(e.subarray(r.at(-1)));return i===void 0||/[\r\n]/.test(i)?{ends:[...r,e.length],rest:``}:{ends:r,rest:i}}var Pi=50,Fi={ms:5e3,changes:1e4,bytes:32<<20},Ii=class{prefix;changed;error=``;#e=[];#t;#n=!1;#r=Ct(Date.now());constructor(e,t,n){this.prefix=t,this.changed=n,this.#i(e).catch(e=>{this.error=li(e),this.#n||n()})}close(){this.#n=!0,this.#t?.close()}async#i(e){let t=this.#t=await e.watch(this.prefix,{expiries:!0});this.#n?t.close():this.changed();let n={since:0,changes:0,bytes:0};for await(let e of t){let t=performance.now();if(t-n.since>Fi.ms&&(n={since:t,changes:0,bytes:0}),n.bytes+=e.value?.length??0,++n.changes>Fi.changes||n.bytes>Fi.bytes)throw Error(`the keys change too fast; open a longer prefix`);let r=e.type===`put`?`put, ${P(e.value.length)}`:e.expired?`expired`:`deleted`;this.#e.unshift({key:e.key,what:`${r} · ${e.version}`}),this.#e.length=Math.min(this.#e.length,Pi),this.changed(e.key)}}render(e){let t=this.#t?`Following. No change has arrived since ${this.#r}.`:`Starting to follow…`;return C`<section class="card" id="changes">
      <h2>
        Changes ${this.prefix.length?C`under ${yi(this.prefix)}`:`of all keys`}
        <small>the latest first</small>
      </h2>
      ${this.error?C`<p class="harm" role="alert">The page no longer follows. ${this.error}</p>`:this.#e.length===0?C`<p>${t}</p>`:``}
      <ul class="rows">
        ${this.#e.map(({key:t,what:n})=>C`<li>
              <a href=${ji({...e,key:t})}
                >${yi(t)} <span class="small muted">${n}</span></a
              >
            </li>`)}
      </ul>
    </section>`}},Li=class{client;prefix;delimiter;update;rows;error=``;starts=[];next;#e=0;constructor(e,t,n,r){this.client=e,this.prefix=t,this.delimiter=n,this.update=r}turn(e){e<0?this.starts.pop():this.next&&this.starts.push(this.next),this.rows=this.next=void 0,this.update(),this.load()}async load(){let e=++this.#e,t=[],n=``;try{let e=this.client.scan({prefix:this.prefix,start:this.starts.at(-1),delimiter:this.delimiter||void 0,keysOnly:!0,limit:101});for await(let n of e)t.push(n)}catch(e){n=li(e)}e===this.#e&&(this.rows=n?void 0:t.slice(0,100),this.next=t[100]?.key,this.error=n,this.update())}},Ri={text:65536,json:65536,hex:16384},zi=16,Bi=16,Vi=class{value;formats;#e;constructor(e){this.value=e;let t=Z(e);this.formats=t===void 0?[`hex`]:Wi(t)?[`text`,`json`,`hex`]:[`text`,`hex`]}parts(e){return Math.max(1,Math.ceil(this.#t(e).length/Ri[e]))}show(e,t){let[n,r]=this.#n(e,t),i=this.#t(e).subarray(n,r);return e===`hex`?Ji(i,(e,t)=>{let r=String.fromCharCode(...e).replace(/[^ -~]/g,`.`);return`${(n+t).toString(16).padStart(6,`0`)}  ${qi(e).padEnd(48)} ${r}`}):(Z(i)??``).replace(/[^\t\n -~\u0080-\uffff]/g,Ki)}draft(e){let t=e===`hex`?Ji(this.value,qi):Z(this.value);if(!(t===void 0||t.includes(`\r`)&&t.includes(`␍`)))return{format:e,text:t.replaceAll(`\r`,`␍`),hasReturns:t.includes(`\r`)}}#t(e){return e===`json`?this.#e??=X(Gi(Z(this.value)??``)):this.value}#n(e,t){let n=this.#t(e),r=t=>{let r=Math.min(n.length,t*Ri[e]);for(;e!==`hex`&&(n[r]??0)>>6==2;)r--;return r};return[r(t),r(t+1)]}};function Hi({format:e,text:t,hasReturns:n}){return e===`hex`?Ui(t):X(n?t.replaceAll(`␍`,`\r`):t)}function Ui(e){for(let[t,n]of e.split(`
`).entries()){let e=n.split(/\s+/).find(e=>e.length%2||/[^\da-f]/i.test(e));if(e)throw Error(`line ${t+1} has “${e.slice(0,12)}”; write each byte as two hex digits`)}return Uint8Array.from(e.match(/\S\S/g)??[],e=>parseInt(e,16))}function Wi(e){try{return/^\s*[[{]/.test(e)&&JSON.parse(e)!==void 0}catch{return!1}}function Gi(e){let t=0,n=()=>`\n${`  `.repeat(Math.min(t,Bi))}`;return e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g,e=>{if(e.startsWith(`"`))return e;if(e===`[`||e===`{`)t++;else if(e===`]`||e===`}`)return t--,n()+e;else if(e!==`,`)return e===`:`?`: `:e.replace(/\s/g,``);return e+n()})}var Ki=e=>e===``?`␡`:String.fromCharCode(9216+e.charCodeAt(0)),qi=e=>Array.from(e,Xn).join(` `);function Ji(e,t){let n=[];for(let r=0;r<e.length;r+=zi)n.push(t(e.subarray(r,r+zi),r));return n.join(`
`)}var Yi=class{client;folder;on;#e={key:``,value:``,format:`text`,seconds:``};#t=``;#n=!1;constructor(e,t,n){this.client=e,this.folder=t,this.on=n}hasText(){return this.#e.key!==``||this.#e.value!==``}render(){let[e,t]=[this.#e,this.folder],n=t=>n=>e[t]=n.target.value;return C`<form class="card" id="value" aria-label="New key" @submit=${n=>{n.preventDefault(),this.#r(Bn([t,X(e.key)]))}}>
      <h2>A new key</h2>
      <p class="harm" role="alert">${this.#t}</p>
      <div class="row">
        ${t.length>0?yi(t):``}
        <input
          aria-label="Key"
          placeholder="key"
          required
          spellcheck="false"
          autocomplete="off"
          .value=${e.key}
          @input=${n(`key`)}
          ${ft(xi)}
        />
      </div>
      <textarea
        aria-label="New value"
        spellcheck="false"
        autocomplete="off"
        .value=${e.value}
        @input=${n(`value`)}
      ></textarea>
      <div class="row">
        <select aria-label="Format of the value" @change=${n(`format`)}>
          ${[`text`,`hex`].map(t=>C`<option value=${t} .selected=${t===e.format}>as ${t}</option>`)}
        </select>
        <label class="pager"
          >Expires after
          <input
            type="number"
            min="1"
            max="4000000000"
            placeholder="never"
            .value=${e.seconds}
            @input=${n(`seconds`)}
          />
          seconds</label
        >
      </div>
      <div class="row">
        <button class="main" ?disabled=${this.#n}>Create</button>
        <button type="button" ?disabled=${this.#n} @click=${()=>this.on.done()}>
          Discard
        </button>
      </div>
    </form>`}async#r(e){let{value:t,format:n,seconds:r}=this.#e;[this.#n,this.#t]=[!0,``],this.on.update();try{let i={ifAbsent:!0,ttlMs:r?1e3*Number(r):void 0};await this.client.put(e,n===`hex`?Ui(t):X(t),i),this.on.done(e)}catch(e){this.#t=ci(e)?`This key exists. Nothing was overwritten.`:ui(e)}this.#n=!1,this.on.update()}},Xi=class{client;key;on;found;format=`text`;part=0;shown=``;edit;doomed;notice;readError=``;isWriting=!1;#e=0;constructor(e,t,n){this.client=e,this.key=t,this.on=n}async refresh(){if(this.edit||this.doomed||this.isWriting)return;let e=this.found;await this.#n()&&this.found!==e&&this.#r(``)}show(e,t){let n=this.found?.content;n&&(this.format=n.formats.includes(e)?e:n.formats[0]??`hex`,this.part=Math.max(0,Math.min(t,n.parts(this.format)-1)),this.shown=n.show(this.format,this.part)),this.on.update()}beginEdit(){if(!this.found)return;this.format===`json`&&this.show(`text`,0);let e=this.found.content.draft(this.format===`hex`?`hex`:`text`);this.edit=e&&{base:this.found.entry,draft:e},this.#r(e?``:`This text has carriage returns, and also the sign ␍. Edit it as hex.`,!0)}askToDelete(){this.doomed=this.found?.entry,this.#r(``)}cancel(){this.edit=this.doomed=void 0,this.#r(``),this.#n()}async save(e){let{edit:t}=this;if(!t)return;let n=e?{ifVersion:e.version,expiresAtMs:e.expiresAtMs}:{ifAbsent:!0},r=await this.#t(async()=>{let e=await this.client.put(this.key,Hi(t.draft),n);return this.edit=void 0,`Saved as version ${e}.`},`The key has changed since you read it. Nothing was overwritten.`),i=this.found?.entry;r&&i&&mi(i.value,Hi(t.draft))?(this.edit=void 0,this.#r(`The key already holds your value, as version ${i.version}.`)):r&&(t.conflict=(this.found?.content.parts(this.format)??1)===1?`shown_whole`:`shown_in_parts`),this.on.update()}async delete(){let{doomed:e}=this;e&&(await this.#t(async()=>(await this.client.delete(this.key,{ifVersion:e.version}),`Deleted version ${e.version}.`),`The key no longer has version ${e.version}. Nothing was deleted.`),this.doomed=void 0,this.on.update())}async#t(e,t){if(this.isWriting)return!1;this.isWriting=!0,this.#r(``);try{return this.#r(await e()),this.on.written(),await this.#n(),!1}catch(e){return this.#r(ci(e)?t:ui(e),!0),ci(e)&&await this.#n()}finally{this.isWriting=!1}}async#n(){let e=++this.#e;try{let t=await this.client.getEntry(this.key);if(e!==this.#e)return!1;let n=!this.found;return t?t.version!==this.found?.entry.version&&(this.found={entry:t,content:new Vi(t.value)}):this.found=null,this.readError=``,this.show(n?`json`:this.format,this.part),!0}catch(t){return e===this.#e&&(this.readError=`The key cannot be read now. ${li(t)}`,this.on.update()),!1}}#r(e,t=!1){this.notice=e?{text:e,isHarm:t}:void 0,this.on.update()}},Zi=(e,t)=>C`<section class="card" id="tree">
    <h2>The token's prefixes</h2>
    <ul class="rows">
      ${t.map(t=>ea({key:t,folder:!0},e,0))}
    </ul>
  </section>`,Qi=(e,t)=>ji({...e,prefix:t,key:void 0});function $i(e,t,n,r){let{ends:i,rest:a}=Ni(e,t),o=e.prefix.slice(0,i.at(-1));return C`<section class="card" id="tree">
    <div class="crumbs">
      <a href=${Qi(e,X(``))}>${t.length?`Prefixes`:`All keys`}</a>
      ${i.map((t,n)=>t===0?``:C`<a href=${Qi(e,e.prefix.slice(0,t))}
          >${yi(e.prefix.subarray(i[n-1]??0,t))}</a
        >`)}
    </div>
    <form class="row" @submit=${t=>{t.preventDefault();let n=t.target.querySelector(`input`)?.value??``,i=Bn([o,X(n)]);mi(i,e.prefix)?r.reload():location.hash=Qi(e,i)}}>
      ${gi(Q(e.prefix),C`<input
          aria-label="Rows that begin with"
          placeholder="begins with…"
          spellcheck="false"
          .value=${a}
        />`)}
      <button>List</button>
      <select aria-label="Folders end with" @change=${t=>location.hash=ji({...e,delimiter:t.target.value})}>
        ${Oi.map(t=>C`<option value=${t} .selected=${t===e.delimiter}>
              ${t?`by ${t}`:`flat`}
            </option>`)}
      </select>
    </form>
    ${gi(`${Q(e.prefix)} ${n.starts.length}`,C`<ul class="rows">
        ${n.rows?.map(t=>ea(t,e,o.length,r))}
      </ul>`)}
    ${ta(n)}
  </section>`}function ea({key:e,folder:t,expiresAtMs:n},r,i,a){let o=t?Qi(r,e):ji({...r,key:e}),s=!t&&r.key!==void 0&&mi(e,r.key),c=n===void 0||!a?void 0:n-a.now,l=c===void 0?``:c>0?`${xt(c)} left`:`expired`;return C`<li>
    <a
      href=${o}
      class=${t?`folder`:`key`}
      aria-current=${s}
      @click=${s?a?.reload:void 0}
    >
      ${yi(e.length>i?e.subarray(i):e)}
      <span class="small muted">${t?`folder ›`:l}</span>
    </a>
  </li>`}function ta(e){let{rows:t,error:n,starts:r,next:i}=e,a=r.length*100,o=t?.length?`Rows ${j(a+1)} to ${j(a+t.length)}`:`No ${a?`further `:``}key begins so.`;return C`<div class="split">
    ${n?C`<p class="harm" role="alert">${n}</p>`:C`<p id="range">${t?o:`Listing…`}</p>`}
    <div class="pager">
      <button
        class="icon"
        aria-label="Previous page"
        ?disabled=${a===0}
        @click=${()=>e.turn(-1)}
      >
        ‹
      </button>
      <button
        class="icon"
        aria-label="Next page"
        ?disabled=${!i}
        @click=${()=>e.turn(1)}
      >
        ›
      </button>
    </div>
  </div>`}var na=500,ra=15e3,ia=3e3,aa=class{session;#e;#t;#n=0;#r;#i;#a;#o;#s=new Map;#c;#l=!1;#u=!1;#d;#f={listing:!1,key:!1};#p=!1;constructor(e){this.session=e,this.#e=new si(e.token,ra,e=>this.#m(e)),this.#t=new si(e.token,ia,e=>this.#m(e)),this.#r=e.identity.prefixes.map(hi),this.#i=Ai(this.#r)}open(){let{prefix:e,delimiter:t,key:n}=this.#i=Ai(this.#r),r=this.#a;r&&mi(r.prefix,e)&&r.delimiter===t||(this.#a=Mi(e,this.#r)&&new Li(this.#e,e,t,this.session.update),this.#a?.load(),this.#g(this.#u)),n&&this.#o&&mi(n,this.#o.key)||this.#h(n)}close(){this.#a=void 0,this.#g(this.#u),this.#h(void 0)}hasDraft(){return!!this.#o?.edit||this.#s.size>0||!!this.#c?.hasText()}#m({status:e,headers:t}){let n=Date.parse(t.get(`date`)??``)-Date.now();this.#n=Math.abs(n)>2e3?n:0,e===401&&this.#a&&!this.hasDraft()&&this.session.lock(`the cluster does not know this token; it may have expired or been revoked`)}#h(e){if(this.#o?.edit&&this.#s.set(Q(this.#o.key),this.#o),this.#o=void 0,!e)return;let t={update:this.session.update,written:()=>void this.#a?.load()};this.#o=this.#s.get(Q(e))??new Xi(this.#e,e,t),this.#s.delete(Q(e)),this.#l=!1,this.#o.refresh().then(()=>document.querySelector(`#value`)?.scrollIntoView({block:`nearest`}))}#g(e){this.#u=e,this.#d?.close(),this.#d=e&&this.#a?new Ii(this.#t,this.#a.prefix,e=>void this.#_(e)):void 0,this.session.update()}async#_(e){if(this.#f.listing=!0,this.#f.key||=!e||this.#o!==void 0&&mi(e,this.#o.key),!this.#p){for(this.#p=!0;this.#f.listing;){let e=this.#f;this.#f={listing:!1,key:!1},this.session.update(),await Promise.all([this.#a?.load(),e.key&&this.#o?.refresh()]),await new Promise(e=>setTimeout(e,na))}this.#p=!1}}#v(e){let{update:t}=this.session,n=e=>{[this.#c,this.#l]=[void 0,!1],e&&(location.hash=ji({...this.#i,key:e})),this.#a?.load(),t()},r=this.#i.prefix.slice(0,Ni(this.#i,e).ends.at(-1));this.#c?.hasText()||(this.#c=new Yi(this.#e,r,{update:t,done:n})),this.#l=!0,location.hash=ji({...this.#i,key:void 0}),t()}render(){let[e,t,n]=[this.#i,this.#a,Mi(this.#i.prefix,this.#r)],r=this.session.identity.scope!==`read`,i=Date.now()+this.#n,a=this.#u&&!this.#d?.error,o=this.#l?this.#c?.render():void 0;return C`<div class="view keys">
      <main>
        <div class="top">
          ${this.#y(r)}
          ${n&&C`<div class="do">
              <button aria-pressed=${a} @click=${()=>this.#g(!a)}>
                Follow changes
              </button>
              ${r?C`<button class="main" @click=${()=>this.#v(n)}>New key</button>`:``}
            </div>`}
        </div>
        ${n&&t?$i(e,n,t,{now:i,reload:()=>void this.#_(void 0)}):Zi(e,this.#r)}
        <aside aria-label="The open key">
          ${o??(this.#o?Si(this.#o,r,i):C`<p class="card muted">Choose a key to see its value.</p>`)}
          ${this.#d?.render(e)}
        </aside>
      </main>
    </div>`}#y(e){let{name:t,scope:n}=this.session.identity,r=this.#r.length,i=r?`the keys of ${M(r,`prefix`,`prefixes`)}`:`all keys`;return k(`You may ${e?`read and write`:`read`} ${i}.`,t===null?`This cluster needs no token.`:C`The token <bdi>${t}</bdi> has the scope ${n}.`)}};function oa(e,t){let{now_ms:n,history_ms:r}=e,i=new Map(e.points.map(e=>[e.at_ms,e]));for(let e of t?.points??[])e.at_ms>=n-r&&e.at_ms<n&&e.nodes>(i.get(e.at_ms)?.nodes??0)&&i.set(e.at_ms,e);return{...e,points:[...i.values()].sort((e,t)=>e.at_ms-t.at_ms)}}function sa({points:e,now_ms:t,interval_ms:n}){let r=e.at(-1);return r&&t-r.at_ms<=2*n?r:void 0}var ca=e=>j(e<10?+e.toFixed(1):Math.round(e));function la(e){let[t,n]=e<1e6?[e/1e3,`ms`]:[e/1e6,`s`];return`${j(+t.toPrecision(2))} ${n}`}var ua=(e,t)=>e*100<t?`under 1 %`:`${Math.floor(100*e/t)} %`;function da(e){let{missing:t,interval_ms:n}=e,r=n/1e3,i=t.length>0?C`${St(vt(`node`,t))} sent no report, so the requests there are not counted.`:``,a=sa(e);if(!a)return k(`Counting requests…`,C`An interval takes ${r} s. ${i}`);let o=a.reads+a.writes;if(o===0)return k(`No requests in ${r} s.`,i);let s=ca(o/r),c=`${s} ${s===`1`?`request`:`requests`} a second`;return k(a.errors>0?C`${N(c)}. ${St(`${ua(a.errors,o)} fail`)}.`:`${c}, and none fails.`,C`${a.p99_us===null?``:`99 % end within ${la(a.p99_us)}.`} ${i}`)}function fa({errors:e}){return e.length===0?``:C`<section class="card list" id="codes">
    <h2>Errors <small>in the last minute</small></h2>
    <ul>
      ${e.map(({code:e,requests:t})=>C`<li>
            <span class="harm">${e}</span>
            <span class="small muted">${M(t,`request`)}</span>
          </li>`)}
    </ul>
  </section>`}function pa({busiest:e,group_requests:t}){let n=e[0]?.requests??1;return C`<section class="card" id="busiest">
    <h2>The busiest groups <small>in the last minute, without scans</small></h2>
    ${e.length===0?C`<p>No request named a key.</p>`:``}
    <ul>
      ${e.map(({group:e,requests:r})=>C`<li>
            <a href="#group=${e}">Group ${e}</a>
            <svg height="6" aria-hidden="true">
              <rect class="solid" width="${100*r/n}%" height="6" rx="3" />
            </svg>
            <span class="small muted"
              >${M(r,`request`)} · ${ua(r,t)}</span
            >
          </li>`)}
    </ul>
  </section>`}function ma({events:e,now_ms:t}){let n=e=>N(e.length>4?M(e.length,`node`):vt(`node`,e)),r=e=>t-e<432e5?Ct(e):`${xt(t-e)} ago`;return C`<section class="card list" id="events">
    <h2>Events <small>the latest first</small></h2>
    <ul>
      ${e.map(({at_ms:e,nodes:t,text:i,is_fault:a})=>C`<li>
            <span class="small muted">${r(e)}</span>
            <span class=${a?`harm`:``}>${n(t)} ${i}.</span>
          </li>`)}
    </ul>
  </section>`}var[ha,$]=[900,100];function ga(e,t,n){let{points:r,now_ms:i,history_ms:a,interval_ms:o,members:s}=e,{id:c,title:l,value:u,format:d,part:f}=t,p=Math.ceil((i-(r[0]?.at_ms??i)+o)/6e4),m=Math.min(a,p*6e4),h=Math.max(0,...r.map(e=>u(e)??0)),g=e=>Math.max(0,ha*(1-(i-e)/m)).toFixed(1),ee=e=>($*(1-e/(h||1))).toFixed(1),_=e=>r.map((t,n)=>{let[i,a,s]=[u(t),r[n-1],t.at_ms-o];return i===null||!e(t)?``:`${a?.at_ms===s&&u(a)!==null&&e(a)?`V`:`M${g(s)} `}${ee(i)}H${g(t.at_ms)}`}),te=r.map(e=>{let t=f?.value(e);return t?`M${g(e.at_ms-o)} ${$}V${ee(t)}H${g(e.at_ms)}V${$}`:``}),ne=e=>t.isWhole??e.nodes>=s,{at:v}=n,y=v===void 0?sa(e):r.find(({at_ms:e})=>e-o<v&&v<=e),[re,ie]=[y&&u(y),y&&f?.value(y)],ae=({clientX:e,currentTarget:t})=>{let{left:r,width:a}=t.getBoundingClientRect();n.move(i-m*(1-(e-r)/a))},oe=e=>t.isHarm&&e?`harm`:``;return C`<section class="card chart" id=${c}>
    <h2>${l}</h2>
    <p class="split">
      <span
        ><strong class=${oe(re)}>${re==null?`–`:d(re)}</strong>
        ${ie==null?``:`with ${d(ie)} ${f?.name??``}`}</span
      >
      <span class="small">${h>0?`peak ${d(h)}`:``}</span>
    </p>
    <svg
      viewBox="0 0 ${ha} ${$}"
      preserveAspectRatio="none"
      aria-hidden="true"
      class=${oe(h)}
      @pointermove=${ae}
      @pointerleave=${()=>n.move(void 0)}
    >
      <path class="grid" d="M0 0H${ha}M0 ${$}H${ha}" />
      <path class="area" d=${te.join(``)} />
      <path class="line" d=${_(ne).join(``)} />
      <path class="line partial" d=${_(e=>!ne(e)).join(``)} />
      ${v===void 0?``:w`<path class="pointer" d="M${g(v)} 0V${$}" />`}
    </svg>
    <p class="split small">
      <span>${m/6e4} min ago</span>
      <span>${v===void 0?``:Ct(v)}</span>
      <span>${Ct(i)}</span>
    </p>
  </section>`}var _a=2500,va=class{session;#e;#t;#n;#r;#i;constructor(e){this.session=e}open(){let e={path:`ui/traffic`,token:this.session.token,pauseMs:_a};this.#e??=mt(e,e=>this.#a(e))}close(){this.#e?.(),this.#e=this.#r=this.#t=this.#i=void 0}#a(e){e?.kind===`locked`?this.session.lock(e.message):e?.kind===`data`?(this.#n=oa(e.data,this.#n),this.#r=performance.now(),this.#t=void 0):this.#t=e??this.#t,this.session.update()}status(){if(this.#n&&this.#r!==void 0)return wt(this.#n.node,this.#r,3*_a)}render(){let[e,t]=[this.#n,this.#t];if(!e||this.#r===void 0)return Et(t);let n={at:this.#i,move:e=>{this.#i=e,this.session.update()}},r=e.points.some(({nodes:t})=>t<e.members);return C`<div class="view traffic ${t?`stale`:``}">
      <main>
        ${t?Tt(t,e.node):da(e)}
        <div class="stage" role="group" aria-label="Charts" tabindex="0">
          ${ya(e).map(t=>ga(e,t,n))}
          <p class="small muted" id="partial">
            ${r?`A dotted line counts fewer than ${M(e.members,`node`)}. A node's history begins when it starts.`:``}
          </p>
        </div>
        <aside aria-label="Errors, groups and events" tabindex="0">
          ${fa(e)} ${pa(e)} ${ma(e)}
        </aside>
      </main>
    </div>`}};function ya({interval_ms:e}){let t=t=>ca(1e3*t/e);return[{id:`requests`,title:`Requests a second`,value:({reads:e,writes:t})=>e+t,format:t,part:{name:`writes, shaded`,value:({writes:e})=>e}},{id:`errors`,title:`Errors a second`,value:({errors:e})=>e,format:t,isHarm:!0},{id:`latency`,title:`Latency, p99`,value:({p99_us:e})=>e,format:la},{id:`queueing`,title:`Queueing delay`,value:({queue_delay_ms:e})=>1e3*e,format:la},{id:`count`,title:`Keys, estimated`,value:({keys:e})=>e,format:j,isWhole:!0},{id:`bytes`,title:`Bytes on all disks`,value:e=>e.bytes,format:P}]}function ba(e,t){return C`<main class="alone">
    ${k(`This cluster needs a token.`,F("the page shows what the token allows; the file `token` that `norikv init` wrote allows everything. The page forgets the token when you leave or reload it"))}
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
    <p class="harm" role="alert">${e&&F(e)}</p>
  </main>`}var xa={health:`Health`,traffic:`Traffic`,keys:`Keys`},Sa=1e3,Ca=class extends Le{#e;#t;#n={};#r;createRenderRoot(){return this}firstUpdated(){addEventListener(`hashchange`,()=>this.#s()),addEventListener(`beforeunload`,e=>{this.#n.keys?.hasDraft?.()&&e.preventDefault()}),setInterval(()=>this.requestUpdate(),Sa),this.#i(``)}#i(e){this.#e=void 0;let t=mt({path:`meta/token`,token:e,pauseMs:Sa},n=>{n?.kind===`data`?(t(),this.#a(e,n.data)):n?.kind===`locked`?(t(),this.#o(e&&n.message)):(this.#e=n,this.requestUpdate())});this.requestUpdate()}#a(e,t){let n={token:e,identity:t,update:()=>this.requestUpdate(),lock:t=>this.#o(e&&t)},r=t.scope===`admin`||t.scope===`monitor`;this.#t=n,this.#n={...r&&{health:new Cn(n),traffic:new va(n)},...t.scope!==`monitor`&&{keys:new aa(n)}},!r&&location.hash===``&&location.replace(`#keys`),this.#s()}#o(e){this.#e={kind:`locked`,message:e},this.#t=void 0,this.#n={},this.#s()}#s(){let e=this.#n[wa()];e!==this.#r&&this.#r?.close(),this.#r=e,e?.open(),this.requestUpdate()}render(){return C`<header>
        ${He}
        ${this.#t?.identity&&C`<nav aria-label="Views">${Object.entries(xa).map(([e,t])=>C`<a href="#${e}" aria-current=${e===wa()?`page`:`false`}>${t}</a>`)}</nav>`}
        <span class="state muted">${this.#r?.status?.()}</span>
        ${this.#t?.token&&C`<button @click=${()=>this.#o(``)}>Forget the token</button>`}
      </header>
      ${this.#c()}`}#c(){return this.#t?this.#r?.render()??Ta(this.#t.identity):this.#e?.kind===`locked`?ba(this.#e.message,e=>this.#i(e)):Et(this.#e)}};function wa(){let[e]=location.hash.slice(1).split(`?`);return e===`traffic`||e===`keys`?e:`health`}function Ta({name:e,scope:t}){let[n,r]=wa()===`keys`?[`keys`,`read`]:[`the ${wa()}`,`monitor`];return C`<main class="alone">
    ${k(`This token may not see ${n}.`,C`The token <bdi>${e}</bdi> has the scope ${t}.
        ${F(`\`norikv token create NAME --scope ${r}\` makes one that may`)}`)}
  </main>`}customElements.define(`nori-live`,Ca);