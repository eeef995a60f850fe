/**
* @license
* Copyright 2019 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var m=globalThis,h=m.ShadowRoot&&(m.ShadyCSS===void 0||m.ShadyCSS.nativeShadow)&&`adoptedStyleSheets`in Document.prototype&&`replace`in CSSStyleSheet.prototype,ee=Symbol(),S=new WeakMap,i=class{constructor(e,t,n){if(this._$cssResult$=!0,n!==ee)throw Error("CSSResult is not constructable. Use `unsafeCSS` or `css` instead.");this.cssText=e,this.t=t}get styleSheet(){let e=this.o,t=this.t;if(h&&e===void 0){let n=t!==void 0&&t.length===1;n&&(e=S.get(t)),e===void 0&&((this.o=e=new CSSStyleSheet).replaceSync(this.cssText),n&&S.set(t,e))}return e}toString(){return this.cssText}},a=e=>new i(typeof e==`string`?e:e+``,void 0,ee),o=(e,t)=>{if(h)e.adoptedStyleSheets=t.map(e=>e instanceof CSSStyleSheet?e:e.styleSheet);else for(let n of t){let t=document.createElement(`style`),r=m.litNonce;r!==void 0&&t.setAttribute(`nonce`,r),t.textContent=n.cssText,e.appendChild(t)}},s=h?e=>e:e=>e instanceof CSSStyleSheet?(e=>{let t=``;for(let n of e.cssRules)t+=n.cssText;return a(t)})(e):e,
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/{is:c,defineProperty:l,getOwnPropertyDescriptor:u,getOwnPropertyNames:d,getOwnPropertySymbols:f,getPrototypeOf:p}=Object,e=globalThis,t=e.trustedTypes,g=t?t.emptyScript:``,n=e.reactiveElementPolyfillSupport,_=(e,t)=>e,v={toAttribute(e,t){switch(t){case Boolean:e=e?g:null;break;case Object:case Array:e=e==null?e:JSON.stringify(e)}return e},fromAttribute(e,t){let n=e;switch(t){case Boolean:n=e!==null;break;case Number:n=e===null?null:Number(e);break;case Object:case Array:try{n=JSON.parse(e)}catch{n=null}}return n}},y=(e,t)=>!c(e,t),b={attribute:!0,type:String,converter:v,reflect:!1,useDefault:!1,hasChanged:y};Symbol.metadata??=Symbol(`metadata`),e.litPropertyMetadata??=new WeakMap;var x=class extends HTMLElement{static addInitializer(e){this._$Ei(),(this.l??=[]).push(e)}static get observedAttributes(){return this.finalize(),this._$Eh&&[...this._$Eh.keys()]}static createProperty(e,t=b){if(t.state&&(t.attribute=!1),this._$Ei(),this.prototype.hasOwnProperty(e)&&((t=Object.create(t)).wrapped=!0),this.elementProperties.set(e,t),!t.noAccessor){let n=Symbol(),r=this.getPropertyDescriptor(e,n,t);r!==void 0&&l(this.prototype,e,r)}}static getPropertyDescriptor(e,t,n){let{get:r,set:i}=u(this.prototype,e)??{get(){return this[t]},set(e){this[t]=e}};return{get:r,set(t){let a=r?.call(this);i?.call(this,t),this.requestUpdate(e,a,n)},configurable:!0,enumerable:!0}}static getPropertyOptions(e){return this.elementProperties.get(e)??b}static _$Ei(){if(this.hasOwnProperty(_(`elementProperties`)))return;let e=p(this);e.finalize(),e.l!==void 0&&(this.l=[...e.l]),this.elementProperties=new Map(e.elementProperties)}static finalize(){if(this.hasOwnProperty(_(`finalized`)))return;if(this.finalized=!0,this._$Ei(),this.hasOwnProperty(_(`properties`))){let e=this.properties,t=[...d(e),...f(e)];for(let n of t)this.createProperty(n,e[n])}let e=this[Symbol.metadata];if(e!==null){let t=litPropertyMetadata.get(e);if(t!==void 0)for(let[e,n]of t)this.elementProperties.set(e,n)}this._$Eh=new Map;for(let[e,t]of this.elementProperties){let n=this._$Eu(e,t);n!==void 0&&this._$Eh.set(n,e)}this.elementStyles=this.finalizeStyles(this.styles)}static finalizeStyles(e){let t=[];if(Array.isArray(e)){let n=new Set(e.flat(1/0).reverse());for(let e of n)t.unshift(s(e))}else e!==void 0&&t.push(s(e));return t}static _$Eu(e,t){let n=t.attribute;return!1===n?void 0:typeof n==`string`?n:typeof e==`string`?e.toLowerCase():void 0}constructor(){super(),this._$Ep=void 0,this.isUpdatePending=!1,this.hasUpdated=!1,this._$Em=null,this._$Ev()}_$Ev(){this._$ES=new Promise(e=>this.enableUpdating=e),this._$AL=new Map,this._$E_(),this.requestUpdate(),this.constructor.l?.forEach(e=>e(this))}addController(e){(this._$EO??=new Set).add(e),this.renderRoot!==void 0&&this.isConnected&&e.hostConnected?.()}removeController(e){this._$EO?.delete(e)}_$E_(){let e=new Map,t=this.constructor.elementProperties;for(let n of t.keys())this.hasOwnProperty(n)&&(e.set(n,this[n]),delete this[n]);e.size>0&&(this._$Ep=e)}createRenderRoot(){let e=this.shadowRoot??this.attachShadow(this.constructor.shadowRootOptions);return o(e,this.constructor.elementStyles),e}connectedCallback(){this.renderRoot??=this.createRenderRoot(),this.enableUpdating(!0),this._$EO?.forEach(e=>e.hostConnected?.())}enableUpdating(e){}disconnectedCallback(){this._$EO?.forEach(e=>e.hostDisconnected?.())}attributeChangedCallback(e,t,n){this._$AK(e,n)}_$ET(e,t){let n=this.constructor.elementProperties.get(e),r=this.constructor._$Eu(e,n);if(r!==void 0&&!0===n.reflect){let i=(n.converter?.toAttribute===void 0?v:n.converter).toAttribute(t,n.type);this._$Em=e,i==null?this.removeAttribute(r):this.setAttribute(r,i),this._$Em=null}}_$AK(e,t){let n=this.constructor,r=n._$Eh.get(e);if(r!==void 0&&this._$Em!==r){let e=n.getPropertyOptions(r),i=typeof e.converter==`function`?{fromAttribute:e.converter}:e.converter?.fromAttribute===void 0?v:e.converter;this._$Em=r;let a=i.fromAttribute(t,e.type);this[r]=a??this._$Ej?.get(r)??a,this._$Em=null}}requestUpdate(e,t,n,r=!1,i){if(e!==void 0){let a=this.constructor;if(!1===r&&(i=this[e]),n??=a.getPropertyOptions(e),!((n.hasChanged??y)(i,t)||n.useDefault&&n.reflect&&i===this._$Ej?.get(e)&&!this.hasAttribute(a._$Eu(e,n))))return;this.C(e,t,n)}!1===this.isUpdatePending&&(this._$ES=this._$EP())}C(e,t,{useDefault:n,reflect:r,wrapped:i},a){n&&!(this._$Ej??=new Map).has(e)&&(this._$Ej.set(e,a??t??this[e]),!0!==i||a!==void 0)||(this._$AL.has(e)||(this.hasUpdated||n||(t=void 0),this._$AL.set(e,t)),!0===r&&this._$Em!==e&&(this._$Eq??=new Set).add(e))}async _$EP(){this.isUpdatePending=!0;try{await this._$ES}catch(e){Promise.reject(e)}let e=this.scheduleUpdate();return e!=null&&await e,!this.isUpdatePending}scheduleUpdate(){return this.performUpdate()}performUpdate(){if(!this.isUpdatePending)return;if(!this.hasUpdated){if(this.renderRoot??=this.createRenderRoot(),this._$Ep){for(let[e,t]of this._$Ep)this[e]=t;this._$Ep=void 0}let e=this.constructor.elementProperties;if(e.size>0)for(let[t,n]of e){let{wrapped:e}=n,r=this[t];!0!==e||this._$AL.has(t)||r===void 0||this.C(t,void 0,n,r)}}let e=!1,t=this._$AL;try{(e=this.shouldUpdate(t))?(this.willUpdate(t),this._$EO?.forEach(e=>e.hostUpdate?.()),this.update(t)):this._$EM()}catch(t){throw e=!1,this._$EM(),t}e&&this._$AE(t)}willUpdate(e){}_$AE(e){this._$EO?.forEach(e=>e.hostUpdated?.()),this.hasUpdated||(this.hasUpdated=!0,this.firstUpdated(e)),this.updated(e)}_$EM(){this._$AL=new Map,this.isUpdatePending=!1}get updateComplete(){return this.getUpdateComplete()}getUpdateComplete(){return this._$ES}shouldUpdate(e){return!0}update(e){this._$Eq&&=this._$Eq.forEach(e=>this._$ET(e,this[e])),this._$EM()}updated(e){}firstUpdated(e){}};x.elementStyles=[],x.shadowRootOptions={mode:`open`},x[_(`elementProperties`)]=new Map,x[_(`finalized`)]=new Map,n?.({ReactiveElement:x}),(e.reactiveElementVersions??=[]).push(`2.1.2`);
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
var r=globalThis,te=e=>e,ne=r.trustedTypes,re=ne?ne.createPolicy(`lit-html`,{createHTML:e=>e}):void 0,ie=`$lit$`,C=`lit$${Math.random().toFixed(9).slice(2)}$`,ae=`?`+C,oe=`<${ae}>`,se=document,ce=()=>se.createComment(``),le=e=>e===null||typeof e!=`object`&&typeof e!=`function`,ue=Array.isArray,de=e=>ue(e)||typeof e?.[Symbol.iterator]==`function`,fe=`[ 	
\f\r]`,pe=/<(?:(!--|\/[^a-zA-Z])|(\/?[a-zA-Z][^>\s]*)|(\/?$))/g,me=/-->/g,he=/>/g,ge=RegExp(`>|${fe}(?:([^\\s"'>=/]+)(${fe}*=${fe}*(?:[^ 	
\f\r"'\`<>=]|("|')|))|$)`,`g`),_e=/'/g,et=/"/g,tt=/^(?:script|style|textarea|title)$/i,nt=e=>(t,...n)=>({_$litType$:e,strings:t,values:n}),w=nt(1),T=nt(2),E=Symbol.for(`lit-noChange`),D=Symbol.for(`lit-nothing`),rt=new WeakMap,it=se.createTreeWalker(se,129);function at(e,t){if(!ue(e)||!e.hasOwnProperty(`raw`))throw Error(`invalid template strings array`);return re===void 0?t:re.createHTML(t)}var ot=(e,t)=>{let n=e.length-1,r=[],i,a=t===2?`<svg>`:t===3?`<math>`:``,o=pe;for(let t=0;t<n;t++){let n=e[t],s,c,l=-1,u=0;for(;u<n.length&&(o.lastIndex=u,(c=o.exec(n))!==null);)u=o.lastIndex,o===pe?c[1]===`!--`?o=me:c[1]===void 0?c[2]===void 0?c[3]!==void 0&&(o=ge):(tt.test(c[2])&&(i=RegExp(`</`+c[2],`g`)),o=ge):o=he:o===ge?c[0]===`>`?(o=i??pe,l=-1):c[1]===void 0?l=-2:(l=o.lastIndex-c[2].length,s=c[1],o=c[3]===void 0?ge:c[3]===`"`?et:_e):o===et||o===_e?o=ge:o===me||o===he?o=pe:(o=ge,i=void 0);let d=o===ge&&e[t+1].startsWith(`/>`)?` `:``;a+=o===pe?n+oe:l>=0?(r.push(s),n.slice(0,l)+ie+n.slice(l)+C+d):n+C+(l===-2?t:d)}return[at(e,a+(e[n]||`<?>`)+(t===2?`</svg>`:t===3?`</math>`:``)),r]},st=class e{constructor({strings:t,_$litType$:n},r){let i;this.parts=[];let a=0,o=0,s=t.length-1,c=this.parts,[l,u]=ot(t,n);if(this.el=e.createElement(l,r),it.currentNode=this.el.content,n===2||n===3){let e=this.el.content.firstChild;e.replaceWith(...e.childNodes)}for(;(i=it.nextNode())!==null&&c.length<s;){if(i.nodeType===1){if(i.hasAttributes())for(let e of i.getAttributeNames())if(e.endsWith(ie)){let t=u[o++],n=i.getAttribute(e).split(C),r=/([.?@])?(.*)/.exec(t);c.push({type:1,index:a,name:r[2],strings:n,ctor:r[1]===`.`?ft:r[1]===`?`?pt:r[1]===`@`?mt:dt}),i.removeAttribute(e)}else e.startsWith(C)&&(c.push({type:6,index:a}),i.removeAttribute(e));if(tt.test(i.tagName)){let e=i.textContent.split(C),t=e.length-1;if(t>0){i.textContent=ne?ne.emptyScript:``;for(let n=0;n<t;n++)i.append(e[n],ce()),it.nextNode(),c.push({type:2,index:++a});i.append(e[t],ce())}}}else if(i.nodeType===8){if(i.data===ae)c.push({type:2,index:a});else{let e=-1;for(;(e=i.data.indexOf(C,e+1))!==-1;)c.push({type:7,index:a}),e+=C.length-1}}a++}}static createElement(e,t){let n=se.createElement(`template`);return n.innerHTML=e,n}};function ct(e,t,n=e,r){if(t===E)return t;let i=r===void 0?n._$Cl:n._$Co?.[r],a=le(t)?void 0:t._$litDirective$;return i?.constructor!==a&&(i?._$AO?.(!1),a===void 0?i=void 0:(i=new a(e))._$AT(e,n,r),r===void 0?n._$Cl=i:(n._$Co??=[])[r]=i),i!==void 0&&(t=ct(e,i._$AS(e,t.values),i,r)),t}var lt=class{constructor(e,t){this._$AV=[],this._$AN=void 0,this._$AD=e,this._$AM=t}get parentNode(){return this._$AM.parentNode}get _$AU(){return this._$AM._$AU}u(e){let{el:{content:t},parts:n}=this._$AD,r=(e?.creationScope??se).importNode(t,!0);it.currentNode=r;let i=it.nextNode(),a=0,o=0,s=n[0];for(;s!==void 0;){if(a===s.index){let t;s.type===2?t=new ut(i,i.nextSibling,this,e):s.type===1?t=new s.ctor(i,s.name,s.strings,this,e):s.type===6&&(t=new ht(i,this,e)),this._$AV.push(t),s=n[++o]}a!==s?.index&&(i=it.nextNode(),a++)}return it.currentNode=se,r}p(e){let t=0;for(let n of this._$AV)n!==void 0&&(n.strings===void 0?n._$AI(e[t]):(n._$AI(e,n,t),t+=n.strings.length-2)),t++}},ut=class e{get _$AU(){return this._$AM?._$AU??this._$Cv}constructor(e,t,n,r){this.type=2,this._$AH=D,this._$AN=void 0,this._$AA=e,this._$AB=t,this._$AM=n,this.options=r,this._$Cv=r?.isConnected??!0}get parentNode(){let e=this._$AA.parentNode,t=this._$AM;return t!==void 0&&e?.nodeType===11&&(e=t.parentNode),e}get startNode(){return this._$AA}get endNode(){return this._$AB}_$AI(e,t=this){e=ct(this,e,t),le(e)?e===D||e==null||e===``?(this._$AH!==D&&this._$AR(),this._$AH=D):e!==this._$AH&&e!==E&&this._(e):e._$litType$===void 0?e.nodeType===void 0?de(e)?this.k(e):this._(e):this.T(e):this.$(e)}O(e){return this._$AA.parentNode.insertBefore(e,this._$AB)}T(e){this._$AH!==e&&(this._$AR(),this._$AH=this.O(e))}_(e){this._$AH!==D&&le(this._$AH)?this._$AA.nextSibling.data=e:this.T(se.createTextNode(e)),this._$AH=e}$(e){let{values:t,_$litType$:n}=e,r=typeof n==`number`?this._$AC(e):(n.el===void 0&&(n.el=st.createElement(at(n.h,n.h[0]),this.options)),n);if(this._$AH?._$AD===r)this._$AH.p(t);else{let e=new lt(r,this),n=e.u(this.options);e.p(t),this.T(n),this._$AH=e}}_$AC(e){let t=rt.get(e.strings);return t===void 0&&rt.set(e.strings,t=new st(e)),t}k(t){ue(this._$AH)||(this._$AH=[],this._$AR());let n=this._$AH,r,i=0;for(let a of t)i===n.length?n.push(r=new e(this.O(ce()),this.O(ce()),this,this.options)):r=n[i],r._$AI(a),i++;i<n.length&&(this._$AR(r&&r._$AB.nextSibling,i),n.length=i)}_$AR(e=this._$AA.nextSibling,t){for(this._$AP?.(!1,!0,t);e!==this._$AB;){let t=te(e).nextSibling;te(e).remove(),e=t}}setConnected(e){this._$AM===void 0&&(this._$Cv=e,this._$AP?.(e))}},dt=class{get tagName(){return this.element.tagName}get _$AU(){return this._$AM._$AU}constructor(e,t,n,r,i){this.type=1,this._$AH=D,this._$AN=void 0,this.element=e,this.name=t,this._$AM=r,this.options=i,n.length>2||n[0]!==``||n[1]!==``?(this._$AH=Array(n.length-1).fill(new String),this.strings=n):this._$AH=D}_$AI(e,t=this,n,r){let i=this.strings,a=!1;if(i===void 0)e=ct(this,e,t,0),(a=!le(e)||e!==this._$AH&&e!==E)&&(this._$AH=e);else{let r=e,o,s;for(e=i[0],o=0;o<i.length-1;o++)(s=ct(this,r[n+o],t,o))===E&&(s=this._$AH[o]),a||=!le(s)||s!==this._$AH[o],s===D?e=D:e!==D&&(e+=(s??``)+i[o+1]),this._$AH[o]=s}a&&!r&&this.j(e)}j(e){e===D?this.element.removeAttribute(this.name):this.element.setAttribute(this.name,e??``)}},ft=class extends dt{constructor(){super(...arguments),this.type=3}j(e){this.element[this.name]=e===D?void 0:e}},pt=class extends dt{constructor(){super(...arguments),this.type=4}j(e){this.element.toggleAttribute(this.name,!!e&&e!==D)}},mt=class extends dt{constructor(e,t,n,r,i){super(e,t,n,r,i),this.type=5}_$AI(e,t=this){if((e=ct(this,e,t,0)??D)===E)return;let n=this._$AH,r=e===D&&n!==D||e.capture!==n.capture||e.once!==n.once||e.passive!==n.passive,i=e!==D&&(n===D||r);r&&this.element.removeEventListener(this.name,this,n),i&&this.element.addEventListener(this.name,this,e),this._$AH=e}handleEvent(e){typeof this._$AH==`function`?this._$AH.call(this.options?.host??this.element,e):this._$AH.handleEvent(e)}},ht=class{constructor(e,t,n){this.element=e,this.type=6,this._$AN=void 0,this._$AM=t,this.options=n}get _$AU(){return this._$AM._$AU}_$AI(e){ct(this,e)}},gt={M:ie,P:C,A:ae,C:1,L:ot,R:lt,D:de,V:ct,I:ut,H:dt,N:pt,U:mt,B:ft,F:ht};(0,r.litHtmlPolyfillSupport)?.(st,ut),(r.litHtmlVersions??=[]).push(`3.3.3`);var _t=(e,t,n)=>{let r=n?.renderBefore??t,i=r._$litPart$;if(i===void 0){let e=n?.renderBefore??null;r._$litPart$=i=new ut(t.insertBefore(ce(),e),e,void 0,n??{})}return i._$AI(e),i},
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/en=globalThis,tn=class extends x{constructor(){super(...arguments),this.renderOptions={host:this},this._$Do=void 0}createRenderRoot(){let e=super.createRenderRoot();return this.renderOptions.renderBefore??=e.firstChild,e}update(e){let t=this.render();this.hasUpdated||(this.renderOptions.isConnected=this.isConnected),super.update(e),this._$Do=_t(t,this.renderRoot,this.renderOptions)}connectedCallback(){super.connectedCallback(),this._$Do?.setConnected(!0)}disconnectedCallback(){super.disconnectedCallback(),this._$Do?.setConnected(!1)}render(){return E}};tn._$litElement$=!0,tn.finalized=!0,en.litElementHydrateSupport?.({LitElement:tn}),(0,en.litElementPolyfillSupport)?.({LitElement:tn}),(en.litElementVersions??=[]).push(`4.2.2`);var O=(e,t)=>w`<div class="caption">
    <h1 aria-live="polite" aria-atomic="true">${e}</h1>
    <p>${t}</p>
  </div>`,nn=e=>`t${e%4}`;function rn(e,t,n=``){let r=Math.max(12,t*.8);return T`<path class="body ${e}" d=${function(e,t){switch(e){case`leader`:return cn(6,t*1.1);case`candidate`:case`pre_candidate`:return cn(4,t*1.15);case`learner`:return sn(t*.7);case`follower`:case`down`:return sn(t)}}(e,t)} />
    <text class="id ${e}" transform="scale(${r/12})" y="4.3">${n}</text>`}function an(e){let t=e*.37;return T`<circle r=${e} class="badge" />
    <path d="M${-t} ${-t}L${t} ${t}M${t} ${-t}L${-t} ${t}" class="cross" />`}var on=w`<div class="logo">
  <svg width="22" height="22" viewBox="-11 -11 22 22" aria-hidden="true">
    <circle r="8.5" fill="none" stroke="currentColor" stroke-width="4" />
    <circle r="3.2" class="t3 solid" /></svg
  ><span>NoriKV</span>
</div>`,sn=e=>`M0 ${-e}a${e} ${e} 0 0 1 0 ${2*e}a${e} ${e} 0 0 1 0 ${-2*e}`;function cn(e,t){return`M${Array.from({length:e},(n,r)=>{let i=2*Math.PI*r/e;return`${(t*Math.sin(i)).toFixed(1)} ${(-t*Math.cos(i)).toFixed(1)}`}).join(`L`)}Z`}
/**
* @license
* Copyright 2020 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/var{I:ln}=gt,un=e=>e,dn=()=>document.createComment(``),fn=(e,t,n)=>{let r=e._$AA.parentNode,i=t===void 0?e._$AB:t._$AA;if(n===void 0)n=new ln(r.insertBefore(dn(),i),r.insertBefore(dn(),i),e,e.options);else{let t=n._$AB.nextSibling,a=n._$AM,o=a!==e;if(o){let t;n._$AQ?.(e),n._$AM=e,n._$AP!==void 0&&(t=e._$AU)!==a._$AU&&n._$AP(t)}if(t!==i||o){let e=n._$AA;for(;e!==t;){let t=un(e).nextSibling;un(r).insertBefore(e,i),e=t}}}return n},k=(e,t,n=e)=>(e._$AI(t,n),e),pn={},mn=(e,t=pn)=>e._$AH=t,hn=e=>{e._$AR(),e._$AA.remove()},
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
gn={ATTRIBUTE:1,CHILD:2,PROPERTY:3,BOOLEAN_ATTRIBUTE:4,EVENT:5,ELEMENT:6},_n=e=>(...t)=>({_$litDirective$:e,values:t}),er=class{constructor(e){}get _$AU(){return this._$AM._$AU}_$AT(e,t,n){this._$Ct=e,this._$AM=t,this._$Ci=n}_$AS(e,t){return this.update(e,t)}update(e,t){return this.render(...t)}},
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/tr=(e,t)=>{let n=e._$AN;if(n===void 0)return!1;for(let e of n)e._$AO?.(t,!1),tr(e,t);return!0},nr=e=>{let t,n;do{if((t=e._$AM)===void 0)break;(n=t._$AN).delete(e),e=t}while(n?.size===0)},rr=e=>{for(let t;t=e._$AM;e=t){let n=t._$AN;if(n===void 0)t._$AN=n=new Set;else if(n.has(e))break;n.add(e),or(t)}};function ir(e){this._$AN===void 0?this._$AM=e:(nr(this),this._$AM=e,rr(this))}function ar(e,t=!1,n=0){let r=this._$AH,i=this._$AN;if(i!==void 0&&i.size!==0){if(t){if(Array.isArray(r))for(let e=n;e<r.length;e++)tr(r[e],!1),nr(r[e]);else r!=null&&(tr(r,!1),nr(r))}else tr(this,e)}}var or=e=>{e.type==gn.CHILD&&(e._$AP??=ar,e._$AQ??=ir)},sr=class extends er{constructor(){super(...arguments),this._$AN=void 0}_$AT(e,t,n){super._$AT(e,t,n),rr(this),this.isConnected=e._$AU}_$AO(e,t=!0){e!==this.isConnected&&(this.isConnected=e,e?this.reconnected?.():this.disconnected?.()),t&&(tr(this,e),nr(this))}setValue(e){if(this._$Ct.strings===void 0)this._$Ct._$AI(e,this);else{let t=[...this._$Ct._$AH];t[this._$Ci]=e,this._$Ct._$AI(t,this,0)}}disconnected(){}reconnected(){}},
/**
* @license
* Copyright 2020 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/cr=new WeakMap,lr=_n(class extends sr{render(e){return D}update(e,[t]){let n=t!==this.G;return n&&this.rt(void 0),(n||this.lt!==this.ct)&&(this.G=t,this.ht=e.options?.host,this.rt(this.ct=e.element)),D}rt(e){if(this.G!==void 0){if(this.isConnected||(e=void 0),typeof this.G==`function`){let t=this.ht??globalThis,n=cr.get(t);n===void 0&&(n=new WeakMap,cr.set(t,n)),n.get(this.G)!==void 0&&this.G.call(this.ht,void 0),n.set(this.G,e),e!==void 0&&this.G.call(this.ht,e)}else this.G.value=e}}get lt(){return typeof this.G==`function`?cr.get(this.ht??globalThis)?.get(this.G):this.G?.value}disconnected(){this.lt===this.ct&&this.rt(void 0)}reconnected(){this.rt(this.ct)}}),ur=`the cluster does not know this token; it may be mistyped, expired or revoked`,dr=6e3;function fr({path:e,token:t,pauseMs:n},r){let i,a=!1,o=async()=>{let s=document.hidden?void 0:await pr(e,t);a||(i=setTimeout(()=>void o(),n),r(s))};return i=setTimeout(()=>void o()),()=>{a=!0,clearTimeout(i)}}async function pr(e,t){if(!/^(norikv_[!-~]{52})?$/.test(t))return{kind:`locked`,message:"invalid token: a token is 59 characters long and starts with `norikv_`"};try{let n=await fetch(e,{headers:t?{authorization:`Bearer ${t}`}:{},cache:`no-store`,signal:AbortSignal.timeout(dr)});if(n.ok)return{kind:`data`,data:await n.json()};if(n.status===401)return{kind:`locked`,message:ur};let{message:r=`HTTP status ${n.status}`}=await n.json();return{kind:n.status===403&&t!==``?`locked`:`refused`,message:r}}catch{return{kind:`silent`}}}var mr=new Intl.NumberFormat(`en`),hr=new Intl.ListFormat(`en-GB`),A=e=>mr.format(e),j=(e,t,n=`${t}s`)=>`${A(e)} ${e===1?t:n}`,gr=(e,t)=>`${e}${t.length===1?``:`s`} ${hr.format(t.map(String))}`,M=e=>e.charAt(0).toUpperCase()+e.slice(1),_r=e=>e instanceof Error?e.message:String(e),ei=[[`days`,864e5],[`h`,36e5],[`min`,6e4]],ti=8;function N(e){let t=Math.min(4,Math.floor(Math.log2(Math.max(1,e))/10));return`${(e/1024**t).toFixed(+!!t)} ${[`B`,`KiB`,`MiB`,`GiB`,`TiB`][t]??``}`}function ni(e){let[t,n]=ei.find(([,t])=>e>=2*t)??[`s`,1e3];return`${A(Math.round(e/n))} ${t}`}function ri(e){let t=e.length-ti;return e.slice(0,ti).join(`, `)+(t>0?` and ${A(t)} more`:``)}var P=e=>w`${M(e).split("`").map((e,t)=>t%2?w`<code>${e}</code>`:e)}.`,ii=e=>w`<span class="harm">${M(e)}</span>`,ai=e=>new Date(e).toLocaleTimeString(`en-GB`),oi=e=>queueMicrotask(()=>e?.focus());function si(e,t,n){let r=performance.now()-t;return w`Reported by node ${e} ${r<n?`just now`:`${ni(r)} ago`}`}function ci(e,t,n=[]){let r=ii(t===void 0?`this node`:`node ${t}`);return e.kind===`silent`?O(w`${r}, which serves this console, is not responding.`,w`${t===void 0?``:`The data below is from its last response.`} The console will
    keep retrying.
    ${n.length?`The cluster may still be available: try ${n.slice(0,2).join(` or `)}.`:``}`):O(w`${r} cannot report the cluster's status.`,P(e.message))}var li=e=>w`<main class="alone">${e?ci(e):O(`Loading…`,``)}</main>`,ui=8;function di(e){let t=e.filter(({remedy:e})=>e!==null),n=t.filter(({check:e})=>e===`groups`).reverse(),r=[];for(let e of new Set([...n,...t])){let t=r.find(({found:t,remedy:n})=>t===e.found&&n===e.remedy);t?t.place+=`, ${e.place}`:r.push({...e})}return r}var fi=(e,t)=>e.replicas.find(e=>e.node===t),pi=({state:e})=>e===`silent`||e===`halted`,mi=({condition:e})=>e===`serves`||e===`degraded`,hi=e=>e.arriving.length+e.leaving.length>0,gi=12e4,_i=class{#e=new Map;heard=new Map;#t;of(e){let t=this.#e.get(e.id)??{spans:[],commits:[]};return this.#e.set(e.id,t),t}add(e,t){for(let{id:n,state:r}of e.nodes)r!==`silent`&&r!==`invited`&&this.heard.set(n,t);for(let n of e.groups)ea(this.of(n),n,this.#t??t,t);this.#t=t}interrupt(){this.#t=void 0}};function ea(e,t,n,r){for(let{node:i,role:a,log:o}of t.replicas){let t=o?.term??0,s=e.spans.findLast(e=>e.node===i);s?.to===n&&s.role===a&&s.term===t?s.to=r:e.spans.push({node:i,role:a,term:t,from:n,to:r})}let i=fi(t,t.leader)?.log?.commit;i!==void 0&&e.commit!==void 0&&i>e.commit&&r>n&&e.commits.push({from:n,to:r,entries:i-e.commit}),e.commit=i??(r>n?e.commit:void 0),e.spans=e.spans.filter(e=>e.to>r-gi),e.commits=e.commits.filter(e=>e.from>r-gi)}var ta={no_majority:`without a majority`,unknown:`unreachable`,no_leader:`without a leader`,differs:`with replicas that differ`,stalled:`blocked by stalled disks`,times_out:`timing out`,full:`on a full disk`,locked:`with keys locked by a transaction`,degraded:`missing a voter`,serves:`healthy`},na={ready:`is ready`,not_ready:`is not ready`,halted:`has a failed disk`,silent:`is not responding`,invited:`has not joined yet`},ra={leader:`leader`,follower:`follower`,candidate:`candidate`,pre_candidate:`pre-candidate`,learner:`learner`,down:`missing`},ia=({id:e})=>e===`map`?`the map`:`group ${e}`,aa=({log:e})=>e?nn(e.term):`muted`,oa=18,sa=22,ca=[gi/6,gi/2];function la(e,{spans:t,commits:n},r){let i=r-Math.min(...t.map(({from:e})=>e)),a=ca.find(e=>e>=i)??12e4,o=e=>Math.max(0,100-100*(r-e)/a),s=[...new Set(t.map(({node:e})=>e))].sort((e,t)=>e-t),c=sa+(s.length+1)*oa,l=n.map(e=>({...e,rate:1e3*e.entries/(e.to-e.from)})),u=Math.max(...l.map(({rate:e})=>e)),d=l.find(({to:e})=>e===r)?.rate??0;return w`<footer>
    <div class="bar">
      <span
        ><b>${M(ia(e))}</b> <span class="wide">as observed by this tab</span></span
      >
      <span class="gap">Entries committed per second: ${A(Math.ceil(d))}</span>
    </div>
    <div
      id="lanes"
      role="img"
      aria-label="Replica roles in ${ia(e)} over the last ${a/1e3} s"
    >
      <svg width="68" height=${c}>
        ${[...s.map(e=>`Node ${e}`),`Commits`].map((e,t)=>T`<text class="axis start" y=${sa+t*oa+12}>${e}</text>`)}
      </svg>
      <svg width="100%" height=${c}>
        ${[25,50,75].map(e=>T`<line class="grid" x1="${e}%" x2="${e}%" y1=${18} y2=${c} />
          <text class="axis" x="${e}%" y="12">−${a*(100-e)/1e5} s</text>`)}
        <text class="strong end" x="100%" y="12">latest</text>
        ${t.map(e=>{let t=o(e.to)-o(e.from);return T`<svg class="span ${nn(e.term)}" x="${o(e.from)}%" width="${t}%"
            y=${sa+s.indexOf(e.node)*oa} height="16">${ua(e,t*innerWidth/100)}</svg>`})}
        ${l.map(({to:e,rate:t})=>T`<line class="commits" x1="${o(e)}%" x2="${o(e)}%"
          y1=${c} y2=${c-3-12*t/u} />`)}
      </svg>
    </div>
  </footer>`}function ua({role:e,term:t},n){switch(e){case`leader`:return T`<rect class="solid" width="100%" height="16" rx="4" />
        ${n>145?T`<text class="id leader start" x="8" y="12">leader, term ${t}</text>`:D}`;case`candidate`:case`pre_candidate`:return T`<rect class="body ${e}" y="3" width="100%" height="10" rx="3" />`;case`follower`:case`learner`:return T`<rect class="solid" opacity="0.45" y="6.5" width="100%" height="3" rx="1.5" />`;case`down`:return T`<line class="body down" x2="100%" y1="8" y2="8" />`}}var da=e=>w`<svg width="16" height="16" viewBox="-8 -8 16 16" aria-hidden="true">${e}</svg>`,fa=[0,1,2,3].map(e=>T`<rect class="solid ${nn(e)}" x=${4*e-8} y="-6" width="4" height="12" />`),pa=w`<ul id="legend" class="small muted" aria-label="Legend">
  ${Object.entries(ra).map(([e,t])=>w`<li>${da(rn(e,6.5))} ${t}</li>`)}
  <li>${da(T`<circle class="solid" r="1.5" />`)} no replica</li>
  <li>${da(fa)} colour changes with the Raft term</li>
  <li><b>−5</b> entries behind the leader</li>
  <li><b>in, out</b> replica being moved</li>
  <li><b>map</b> the group that stores the cluster map</li>
</ul>`,ma=20,
/**
* @license
* Copyright 2017 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
ha=(e,t,n)=>{let r=new Map;for(let i=t;i<=n;i++)r.set(e[i],i);return r},ga=_n(class extends er{constructor(e){if(super(e),e.type!==gn.CHILD)throw Error(`repeat() can only be used in text expressions`)}dt(e,t,n){let r;n===void 0?n=t:t!==void 0&&(r=t);let i=[],a=[],o=0;for(let t of e)i[o]=r?r(t,o):o,a[o]=n(t,o),o++;return{values:a,keys:i}}render(e,t,n){return this.dt(e,t,n).values}update(e,[t,n,r]){let i=e._$AH,{values:a,keys:o}=this.dt(t,n,r);if(!Array.isArray(i))return this.ut=o,a;let s=this.ut??=[],c=[],l,u,d=0,f=i.length-1,p=0,m=a.length-1;for(;d<=f&&p<=m;)if(i[d]===null)d++;else if(i[f]===null)f--;else if(s[d]===o[p])c[p]=k(i[d],a[p]),d++,p++;else if(s[f]===o[m])c[m]=k(i[f],a[m]),f--,m--;else if(s[d]===o[m])c[m]=k(i[d],a[m]),fn(e,c[m+1],i[d]),d++,m--;else if(s[f]===o[p])c[p]=k(i[f],a[p]),fn(e,i[d],i[f]),f--,p++;else if(l===void 0&&(l=ha(o,p,m),u=ha(s,d,f)),l.has(s[d])){if(l.has(s[f])){let t=u.get(o[p]),n=t===void 0?null:i[t];if(n===null){let t=fn(e,i[d]);k(t,a[p]),c[p]=t}else c[p]=k(n,a[p]),fn(e,i[d],n),i[t]=null;p++}else hn(i[f]),f--}else hn(i[d]),d++;for(;p<=m;){let t=fn(e,c[m+1]);k(t,a[p]),c[p++]=t}for(;d<=f;){let e=i[d++];e!==null&&hn(e)}return this.ut=o,mn(e,c),E}}),_a=44,eo=28,to=Object.keys(ta),no=new Intl.NumberFormat(`en`,{notation:`compact`}),ro=e=>2*to.indexOf(e.condition)-Number(hi(e)),io=e=>e.toSorted((e,t)=>ro(e)-ro(t));function ao({nodes:e,groups:t},n){let r=Math.ceil(t.length/n.columns),i=Math.floor(io(t).indexOf(n.selected)/n.columns),a=Math.min(n.page??i,r-1),o=io(t).slice(a*n.columns,(a+1)*n.columns);return w`<section aria-label="Groups">
    <div class="matrix">
      <svg width="68" height=${eo+e.length*_a} aria-hidden="true">
        <text class="axis start" y="20">Group</text>
        ${e.map(so)}
      </svg>
      ${ga(o,({id:e})=>e,t=>co(t,e,n))}
    </div>
    <div class="row muted">
      <span id="tally">${function(e){return M(Object.entries(ta).flatMap(([t,n])=>{let r=e.filter(e=>e.condition===t),i=r.filter(({id:e})=>e!==`map`).length,a=[i>0&&j(i,`group`),i<r.length&&`the map`].filter(Boolean);return r.length?[`${a.join(` and `)} ${n}`]:[]}).join(` · `))}(t)}</span>
      ${r>1?lo(t,a,r,n):D}
    </div>
  </section>`}var oo=e=>eo+(e+.5)*_a,so=(e,t)=>T`<g transform="translate(0 ${oo(t)})">
    <text class="start ${pi(e)?`bad`:`strong`}" y="4">Node ${e.id}</text>
    ${pi(e)?T`<g transform="translate(58 0)">${an(7)}</g>`:D}
  </g>`;function co(e,t,{selected:n,select:r}){let i=fi(e,e.leader)?.log,a=i?`; node ${e.leader??``} is the leader in term ${i.term}`:``;return w`<button
    title=${`${M(ia(e))}: ${ta[e.condition]}${a}`}
    aria-pressed=${e===n}
    @click=${()=>r(e.id)}
  >
    <svg width="100%" height=${eo+t.length*_a} aria-hidden="true">
      <text class=${mi(e)?`axis`:`bad`} x="50%" y="20">${e.id}</text>
      ${mi(e)?D:T`<rect class="badge" y="26" width="100%" height="2" />`}
      ${t.map(({id:t},n)=>T`<svg x="50%" y=${oo(n)}>${function(e,t){let n=fi(e,t),r=n?.lag?`−${no.format(n.lag)}`:``;return e.arriving.includes(t)&&(r=`in`),e.leaving.includes(t)&&(r=`out`),T`${n?T`<g class=${aa(n)}>${rn(n.role,10)}</g>`:T`<circle class="none" r="1.5" />`}
    <text class="note" y="21">${r}</text>`}(e,t)}</svg>`)}
    </svg>
  </button>`}function lo(e,t,n,{select:r,turn:i,columns:a}){return w`<div class="pager">
    <input aria-label="Go to group" placeholder="Go to group" size="10" @change=${t=>{let n=t.target,o=n.value.trim(),s=io(e).findIndex(({id:e})=>e===o);n.setCustomValidity(s<0&&o?`Group not found. Enter a group number or “map”.`:``),!n.reportValidity()||s<0||(r(o),i(Math.floor(s/a)))}} />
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
  </div>`}var uo=e=>e.filter(Boolean).join(` · `);function fo(e,{own:t,x:n,y:r},i){let a=r<-1?-1:1,o=e=>5+a*(i+18+18*e);return T`<g class=${aa(t)} transform="translate(${n} ${r})">
    ${rn(t.role,i,t.node)}
    ${t.log?D:T`<g transform="translate(${i*.75} ${-i*.75})">${an(10)}</g>`}
    <text class="label ${t.log?`strong`:`bad`}" y=${o(0)}>
      ${ra[t.role]}${t.log&&T` · <tspan class="hue">term ${t.log.term}</tspan>`}
    </text>
    <text class="note" y=${o(1)}>${po(e,t)}</text>
  </g>`}function po(e,{node:t,flow:n,log:r}){return r&&n===`snapshot`?`receiving a snapshot`:e.arriving.includes(t)?`joining the group`:e.leaving.includes(t)?`leaving the group`:r&&n===`probe`?`log being probed`:``}var mo={no_majority:[`cannot serve requests`,`Reads and writes require a majority of a group's replicas.`],unknown:[`may be unavailable`,`This node cannot reach enough replicas to determine the status.`],no_leader:[`must elect a leader`,`A majority is reachable. Requests wait until the election completes.`],stalled:[`cannot accept writes`,`Too many replicas have stalled disks to form a majority.`],times_out:[`may time out`,`A node or network link is too slow to keep up with requests.`],full:[`cannot accept new data`,`A disk is full. Reads and deletes still work.`]};function ho({nodes:e,groups:t,outages:n,findings:r},i,a){let o=e.filter(({state:e})=>e===`silent`).map(({id:e})=>e),s=M(gr(`node`,o)),c=o.length===1?`is not responding`:`are not responding`,[l]=n;if(l){let[e,t]=mo[l.condition],{namespaces:n}=l,r=n.length===1?`the namespace`:`the namespaces`;return O(w`${ii(l.groups)} ${e}.`,w`${n.length?w`This affects ${r} <b>${ri(n)}</b>.`:``}
      ${o.length?`${s} ${c}.`:``} ${t}`)}let u=t.filter(({id:e})=>e!==`map`).length,d=u===1?`The group is available`:`All ${j(u,`group`)} are available`;if(o.length){let e=Math.max(...o.map(e=>i.heard.get(e)??0)),t=e?`for ${ni(a-e)}`:`since you opened this view`;return O(w`${ii(s)} ${c}. ${d}.`,`No response ${t}. Every group still has a majority and a leader.`)}let f=di(r),p=f.at(-1);if(p)return O(`${d}, but ${j(f.length,`finding needs`,`findings need`)} attention.`,P(`${p.place}: ${p.found}`));let m=r.find(({check:e})=>e===`moves`);return O(t.some(hi)?`${d} while replicas are being moved.`:`${d}.`,w`All nodes are responding. ${m&&P(m.found)}`)}var go=1e3,_o=class{session;#e;#t;#n;#r=new _i;#i;#a;#o=8;#s=new ResizeObserver(([e])=>{e?.contentRect.width&&(this.#o=(e=>Math.max(1,Math.floor((e-68)/(e<500?32:36))))(e.contentRect.width),this.session.update())});constructor(e){this.session=e}open(){this.#a=void 0;let e={path:`ui/overview`,token:this.session.token,pauseMs:go};this.#e??=fr(e,e=>this.#c(e))}close(){this.#e?.(),this.#e=void 0,this.#n=this.#t=void 0}#c(e){if(e?.kind===`locked`)this.session.lock(e.message);else if(e?.kind===`data`){let t=e.data;t.cluster!==this.#n?.overview.cluster&&(this.#r=new _i),this.#n={overview:t,at:performance.now()},this.#r.add(t,this.#n.at),this.#i??=io(t.groups)[0]?.id,this.#t=void 0}else this.#r.interrupt(),this.#t=e??this.#t;this.session.update()}status(){if(!this.#n)return;let{overview:e,at:t}=this.#n;return si(e.node,t,3*go)}render(){if(!this.#n)return li(this.#t);let{overview:e,at:t}=this.#n,n=new URLSearchParams(location.hash.slice(1)).get(`group`)??this.#i,r=e.groups.find(({id:e})=>e===n),i=r??e.groups[0],a=this.#t;return w`<div class="view health ${a?`stale`:``}">
      <main>
        ${a?ci(a,e.node,es(e)):ho(e,this.#r,t)}
        <div class="stage" ${lr(this.#l)}>
          ${r?``:w`<p role="alert">This cluster has no group “${n?.slice(0,20)}”.</p>`}
          ${i&&this.#u(e,i)}
        </div>
        <aside>${function(e){let t=di(e),n=e.filter(({remedy:e})=>e===null);return w`<section class="card list" id="findings">
    <h2>
      ${t.length?`${j(t.length,`finding needs`,`findings need`)} attention`:w`<span class="good">✓ No problems found</span>`}
      <small>from <code>norikv doctor</code></small>
    </h2>
    <ul>
      ${t.map(({place:e,found:t,remedy:n})=>w`<li>
            <b>${M(e)}:</b> ${t}.
            <p>${P(n??``)}</p>
          </li>`)}
    </ul>
    <details ?open=${t.length===0&&n.length<=ui}>
      <summary>${j(n.length,`check`)} passed</summary>
      ${n.map(({place:e,found:t})=>w`<p class="small">${P(`${e}: ${t}`)}</p>`)}
    </details>
  </section>`}(e.findings)} ${function(e){let t=e.groups.filter(({id:e})=>e!==`map`),n=e.nodes.toSorted((e,t)=>Number(pi(t))-Number(pi(e)));return w`<section class="card list" id="nodes">
    <h2>${j(n.length,`node`)}</h2>
    <ul>
      ${n.map(e=>function(e,t){let{id:n,disk:r,zone:i,role:a}=e,o=t.filter(e=>fi(e,n)).length,s=t.filter(({leader:e})=>e===n).length,c=t.filter(({arriving:e})=>e.includes(n)).length,l=t.filter(({leaving:e})=>e.includes(n)).length,u=Object.entries(e.beliefs).map(([e,t])=>`${e} according to ${t.length>4?j(t.length,`node`):gr(`node`,t)}`);return w`<li>
    <div class="split">
      <span class=${pi(e)?`harm`:``}><b>Node ${n}</b> ${na[e.state]}</span>
      <span class="small muted"
        >${uo([a!==`active`&&a,i&&`zone ${i}`,e.address])}</span
      >
    </div>
    <p class="small">
      ${uo([`Leads ${A(s)} of ${j(o,`group`)}`,c>0&&`${j(c,`replica`)} moving in`,l>0&&`${j(l,`replica`)} moving out`,u.length>0&&`gossip: ${u.join(`; `)}`])}
    </p>
    ${r&&w`<p class="small split">
        Disk: ${e.stored_bytes?`${N(e.stored_bytes)} used by replicas ·`:``}
        ${N(r.free_bytes)} of ${N(r.total_bytes)} free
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
  </li>`}(e,t))}
    </ul>
  </section>`}(e)}</aside>
      </main>
      ${i&&la(i,this.#r.of(i),t)}
    </div>`}#l=e=>{this.#s.disconnect(),e&&this.#s.observe(e)};#u(e,t){let n=e=>location.replace(`#group=${e}`),r=e=>{this.#a=e,this.session.update()},i=this.#a??(location.hash===`#group=${t.id}`?void 0:0);return w`${ao(e,{selected:t,select:n,columns:this.#o,page:i,turn:r})}
      ${pa}
      <div class="group">${function(e){let t=e.replicas.length,n=t>3?22:30,r=e.replicas.map((e,n)=>{let r=2*Math.PI*n/t,i=t===3?25-105*Math.cos(r):-90*Math.cos(r);return{own:e,x:122*Math.sin(r),y:t===1?0:i}}),i=e.replicas.map(({node:e,role:t})=>`node ${e} is ${ra[t]}`);return w`<svg
    id="ring"
    viewBox="-190 -160 380 320"
    role="img"
    aria-label="${M(ia(e))}: ${i.join(`, `)}"
  >
    ${r.map((t,i)=>r.slice(i+1).map(r=>function(e,t,n,r){let[i,a]=n.own.node===e.leader?[n.own,t.own]:[t.own,n.own],o=i.node===e.leader&&a.role!==`down`,s=r/Math.hypot(n.x-t.x,n.y-t.y),[c,l]=[(n.x-t.x)*s,(n.y-t.y)*s];return T`<path class=${o?`link ${a.flow??``} ${aa(i)}`:`grid`}
    d="M${t.x+c} ${t.y+l}L${n.x-c} ${n.y-l}" />`}(e,t,r,n+12)))}
    ${r.map(t=>fo(e,t,n))}
  </svg>`}(t)} ${function(e){let t=e.replicas.flatMap(({log:e})=>e??[]),n=Math.max(0,Math.min(...t.map(({commit:e})=>e))-ma),r=Math.max(n+1,...t.map(e=>e.last)),i=e=>`${100*Math.max(0,e-n)/(r-n)}%`;return w`<section class="card" id="logs">
    <h2>
      ${M(ia(e))}
      <span class="state ${mi(e)?`muted`:`harm`}">${ta[e.condition]}</span>
    </h2>
    <ul>
      ${e.replicas.map(e=>function(e,t){let{node:n,role:r,log:i,lag:a}=e;return w`<li class=${aa(e)}>
    <svg width="30" height="30" viewBox="-15 -15 30 30" role="img" aria-label="Node ${n}">
      ${rn(r,12,n)}
    </svg>
    <div>
      <svg width="100%" height="10" aria-hidden="true">
        ${i?T`<rect class="body" width=${t(i.last)} height="10" rx="3" />
            <rect class="solid" width=${t(i.commit)} height="10" rx="3" />`:T`<rect class="body down" width="100%" height="10" rx="3" />`}
      </svg>
      <p class="small">
        ${i?`applied ${A(i.applied)} · committed ${A(i.commit)} · last ${A(i.last)}`:`no report`}
        ${a?w`· <b>${j(a,`entry`,`entries`)} behind</b>`:D}
      </p>
    </div>
  </li>`}(e,i))}
    </ul>
  </section>`}(t)}</div>`}},es=({node:e,nodes:t})=>t.flatMap(({id:t,state:n,address:r})=>t!==e&&n!==`silent`&&r?[`${r}/ui`]:[]),ts=Symbol.for(`norikv-client.error`),F=class extends Error{code;reason;applied;next;name=`NoriKVError`;constructor(e,t,n,r){super(`${e}: ${t} (applied: ${n}); ${r}`),this.code=e,this.reason=t,this.applied=n,this.next=r,Object.defineProperty(this,ts,{value:!0})}static[Symbol.hasInstance](e){return typeof e==`object`&&!!e&&ts in e}},ns=/norikv_[0-9a-f]{8}_[\w-]{16,}/gi;function I(e,t=`correct the arguments`){return new F(`invalid`,e.replace(ns,`<a token>`),`no`,t)}function rs(e,t=``){return new F(e.code,e.reason+t,`unknown`,`read the keys to see whether the write was applied`)}function is(e){return e.applied===`no`?e:new F(e.code,e.reason,`no`,e.next)}function L(e,...t){return e instanceof F&&t.includes(e.code)}function R(e){return L(e,`overloaded`,`no_leader`,`not_leader`,`timed_out`,`unreachable`)}async function z(e,t){try{return await t}catch(t){if(L(t,e))return;throw t}}var as=2**31-1,os=new TextEncoder,ss=new TextDecoder(`utf-8`,{fatal:!0,ignoreBOM:!0});function cs(e){let[,t,n]=/^(\d+)-(\d+)$/.exec(typeof e==`string`?e:``)??[];if(!t||!n)throw I(`a version must be a string such as "3-41"`);return{term:BigInt(t),index:BigInt(n)}}function B(e,t){if(typeof t==`string`){if(/^[ -~]{0,64}$/.test(t)){let e=new Uint8Array(t.length);for(let n=0;n<t.length;n++)e[n]=t.charCodeAt(n);return e}if(/\p{Surrogate}/u.test(t))throw I(`${e} has a lone surrogate`);return os.encode(t)}if(ds(t)===`Uint8Array`)return new Uint8Array(t);throw I(`${e} must be a string or a Uint8Array, not ${ds(t)}`)}function ls(e,t){return t===void 0?void 0:B(e,t)}function V(e,t,n=1,r=2**53-1){if(t!==void 0){if(typeof t==`number`&&Number.isInteger(t)&&t>=n&&t<=r)return t;throw I(`${e} must be an integer from ${n} to ${r}`)}}function us(e,t){let n=Number.isSafeInteger(t)?BigInt(t):t;if(typeof n==`bigint`&&BigInt.asIntN(64,n)===n)return n;throw I(`${e} must be a safe integer or a 64-bit bigint`)}function H(e,t,n=!1){if(t===void 0||typeof t==`boolean`)return t??n;throw I(`${e} must be true or false`)}function U(e,t){if(ds(t)!==`Array`)throw I(`${e} must be an array, not ${ds(t)}`);return[...t]}function W(e,t,n){let r=n.join(`, `);if(ds(t)!==`Object`)throw I(`${e} takes an object with ${r}`);let i=Object.keys(t).find(e=>!n.includes(e));if(i!==void 0)throw I(`${e} has no option ${i}`,`use ${r}`)}function ds(e){return Object.prototype.toString.call(e).slice(8,-1)}var fs=new WeakMap;function ps(e,t){let n=fs.get(e)??new Set;return fs.set(e,n),n.size===0&&e.addEventListener(`abort`,ms),n.add(t),()=>{n.delete(t),n.size===0&&e.removeEventListener(`abort`,ms)}}function ms(){for(let e of fs.get(this)??[])e()}var hs=Array.from({length:256},(e,t)=>String.fromCharCode(t).replace(/[^\w.~-]/,`%${fc(t)}`));function gs(e){let t=``;for(let n of Object.keys(e)){let r=e[n];if(r===void 0||r===!1)continue;let i=``;if(typeof r==`object`)for(let e of r)i+=hs[e]??``;else i=encodeURIComponent(String(r));t+=`${t&&`&`}${n}=${i}`}return t}function G(e){return JSON.parse(function(e){try{return e===void 0?void 0:ss.decode(e)}catch{throw I(`the argument of text is not valid UTF-8`,`use it as it is`)}}(e).replace(/"(term|index)":\s*(\d+)/g,`"$1":"$2"`))}function _s(e){return B(`the body`,JSON.stringify(e,(e,t)=>typeof t==`bigint`?String(t):t).replace(/"(term|index|by|number)":"(-?\d+)"/g,`"$1":$2`))}function ec(e){let t=[],n=0;for(let r;(r=e.indexOf(10,n))>=0;n=r+1)t.push(e.subarray(n,r));return[t,e.subarray(n)]}function tc(e){let t=new Uint8Array(e.reduce((e,t)=>e+t.length,0)),n=0;for(let r of e)t.set(r,n),n+=r.length;return t}function nc(e,t){let n=B(e,t);return typeof t==`string`?{[e]:t}:{[`${e}_b64`]:uc(n)}}function rc({ttlMs:e,expiresAtMs:t}){if(e!==void 0&&t!==void 0)throw I(`ttlMs and expiresAtMs both set the expiry`,`specify only one`);return{ttl_ms:V(`ttlMs`,e),expires_at_ms:V(`expiresAtMs`,t,0)}}function ic(e,t){let n=e[`${t}_b64`];if(n===void 0)return B(t,e[t]);let r=atob(n);return new Uint8Array(r.length).map((e,t)=>r.charCodeAt(t))}function ac(e){if(e===void 0)throw Error(`a field is missing`);return e}function oc(e){let{term:t,index:n}=ac(e.version);return`${t}-${n}`}function sc({expires_at_ms:e}){return e===void 0?{}:{expiresAtMs:Math.min(e,2**53-1)}}function cc(e,t=ic(e,`key`)){return{key:t,value:ic(e,`value`),version:oc(e),...sc(e)}}function lc({code:e,message:t,applied:n,next:r}){if([e,t,n,r].some(e=>typeof e!=`string`))throw Error(`the error is incomplete`);return e===`unauthenticated`?r="pass a valid token as `token`, or set NORIKV_TOKEN":e===`forbidden`&&t.includes(`only over TLS`)?(t=`this cluster accepts requests only over TLS`,r="set `ca` or NORIKV_CA to its `authority/ca.crt`, and do not use http://"):e===`invalid`&&(t=t.replace("`from`","`start`").replace("`to`","`end`")),new F(e,t,e===`idempotency_expired`?`unknown`:n,r)}function uc(e){return btoa(pc(e))}function dc(e){return Array.from(crypto.getRandomValues(new Uint8Array(e)),fc).join(``)}function fc(e){return e.toString(16).padStart(2,`0`)}function pc(e){let t=``;for(let n=0;n<e.length;n+=8192)t+=String.fromCharCode(...e.subarray(n,n+8192));return t}var mc=65536,hc=[408,429,502,503,504],gc=({path:e})=>e.length>8e3&&/^\/(kv|watch)\?/.test(e),_c=class{origin;silenceMs;signal;wasSilent=!1;failedAt;#e=`open`;#t;#n;#r=[];#i=0;#a=!1;#o=!1;#s;#c;#l;constructor(e,t,n){this.origin=e,this.silenceMs=t,this.signal=n}async request(e,t,n=200){for(this.#u(e,t);this.#e!==`complete`||!this.#n;)await this.#f();if(this.#n.status!==n)throw this.#h(this.#n.status);return this.#m(this.#n.headers),[this.#p(),this.#n.headers]}async stream(e,t){for(this.#a=!0,this.#u(e,t);!this.#n;)await this.#f();if(this.#n.status===200)this.#m(this.#n.headers);else{for(;this.#e!==`complete`;)await this.#f();throw this.#h(this.#n.status)}}async read(){for(;this.#i===0&&this.#e!==`complete`;)await this.#f();return this.#i>0?this.#p():void 0}decode(e){try{return e()}catch{throw this.#g(`the body is malformed`)}}noteProgress(){this.#s&&=(clearTimeout(this.#c),this.#s(),void 0)}close(e=`the request was aborted`){this.#e===`open`&&(this.onFailure(e,this.#t?.isUnsent?.()?`connect`:`sent`),this.#t?.abort(this.wasSilent))}lost(e,t=!0){return new F(`unreachable`,`${this.origin}: ${e}`,t?`unknown`:`no`,`check that the nodes are running and that their certificate is trusted`)}onHead(e,t){this.#n={status:e,headers:t},this.noteProgress()}onData(e){return this.#r.push(e),this.#i+=e.length,this.#o=this.#a&&this.#i>=mc,this.noteProgress(),!this.#o}onEnd(){this.#d(`complete`)}onFailure(e,t){this.failedAt??=t,this.#d(this.lost(e,t===`sent`))}#u(e,t){this.signal&&(this.#l=ps(this.signal,()=>this.close())),this.#t=e(this.origin,gc(t)?function(e){let[t=``,n]=e.path.split(`?`);return{method:`POST`,path:t,headers:{...e.headers,"x-http-method-override":e.method,"content-type":`application/x-www-form-urlencoded`},body:new TextEncoder().encode(n)}}(t):t,this)}#d(e){this.#e===`open`&&(this.#e=e,this.#l?.(),this.noteProgress())}#f(){if(typeof this.#e==`object`)throw this.#e;return new Promise(e=>{let t=Math.max(Math.ceil(this.silenceMs()),1);this.#s=e,this.#c=setTimeout(()=>{this.wasSilent=!0,this.close(`no response within ${t} ms`)},t),this.#o&&(this.#o=!1,this.#t?.resume())})}#p(){let e=tc(this.#r);return this.#r=[],this.#i=0,e}#m(e){if((e.get(`content-encoding`)??`identity`)!==`identity`)throw this.close(),this.#g(`the body is compressed; turn off compression in the proxy`)}#h(e){try{let t=lc(G(this.#p()));return[`server`,`via`].some(e=>this.#n?.headers.get(e))&&(e===429||e>=500)?rs(t):t}catch{let t=`status ${e}`;return hc.includes(e)?this.lost(t):this.#g(t)}}#g(e){return new F(`bad_response`,`${this.origin} did not respond like a NoriKV node: ${e}`,`unknown`,`check the endpoint`)}},el=class{cluster;#e;#t=!1;#n;constructor(e){this.cluster=e}pick(){return this.#n?.others.shift()??this.cluster.pick()}accepted(e){this.#n&&this.cluster.prefer(e),this.#n=void 0}finalError(e,t,n){if(t.code===`unauthenticated`){if(this.#t)return t;this.#t=!0,this.#n={error:t,others:this.cluster.after(e)}}else L(t,`unreachable`,`bad_response`)||this.accepted(e);return this.#n?this.#n.others.length===0?this.#n.error:void 0:n?void 0:t}mostInformative(e,t,n=!1){let r=e.failedAt===`tls`?tl.tls:L(t,`unreachable`,`bad_response`)?tl.noResponse:t.code===`timed_out`&&t.reason.includes(`: `)?tl.timeoutWithCause:tl.response;return(!this.#e||r>this.#e.rank||r===this.#e.rank&&!n)&&(this.#e={error:t,rank:r}),this.#e.error}},tl={noResponse:0,tls:1,response:2,timeoutWithCause:3};function K(){let[e,t]=[performance.now(),Date.now()];return()=>Math.max(performance.now()-e,Date.now()-t)}function q(e,t){return new Promise(n=>{let r=()=>{clearTimeout(i),a?.(),n()},i=setTimeout(r,t?.aborted?0:Math.max(e,0)),a=t&&ps(t,r)})}function nl(e,t){let n=setTimeout(e,Math.max(t,0));return n.unref?.(),n}function rl(e){return il(Math.min(10*2**e,250))}function il(e){return e*(.5+Math.random()/2)}var al=8,ol=4,sl=class{origin;send;#e=new Set;#t=new Set;#n=0;#r=()=>1/0;constructor(e,t){this.origin=e,this.send=t}track(e,{size:t,silenceMs:n,extensionMs:r}){let i=K(),a=this.#n+=t,o=()=>{c.isNodeAlive=!0,a=Math.max(a,this.#n),i()<Math.min(r,a/al)&&e.noteProgress()};this.#e.add(o);let s=setInterval(()=>void this.#i(n),n/ol),c={isNodeAlive:!1,end:()=>{if(clearInterval(s),this.#n-=t,this.#e.delete(o),this.#e.size===0)for(let e of this.#t)e.close()}};return c}async#i(e){if(this.#r()<e/ol/2)return;this.#r=K();let t=new _c(this.origin,()=>e);this.#t.add(t);try{await t.request(this.send,{method:`GET`,path:`/livez`,headers:{},body:null});for(let e of this.#e)e()}catch{}finally{this.#t.delete(t)}}},cl=250,ll=8,ul=15e3,dl=12e4,fl=class{text;hasKnownAge;ageMs=K();maybeApplied=!1;constructor(e=dc(16),t=!0){this.text=e,this.hasKnownAge=t}};async function J(e,t,n={}){let{queue:r=e.queue,leftMs:i,attemptTimeoutMs:a}=n,{idempotency:o,signal:s}=t,c=0;if(!r.tryEnter()){let t=K();if(!await r.enter(s))throw s?.reason;c=Math.min(t(),e.sinceServedMs())}try{let n=Math.min(e.timeoutMs-c,i?.()??1/0);if(n<=0)throw _l(new F(`unreachable`,`the call was queued behind calls that got no result`,`no`,`check that the nodes are running, and try again`),o);return o&&!o.maybeApplied&&(o.ageMs=K()),await pl(e,t,n,a)}finally{r.leave()}}async function pl(e,t,n=e.timeoutMs,r=e.attemptTimeoutMs){let{idempotency:i,signal:a}=t;a?.throwIfAborted(),eu(t);let o=t.body?.length??0,s=K(),c=()=>n-s(),l=new el(e),u=!1,d=!1,f=n=>t.mayTakeSnapshot===!0&&n>=Math.min(e.origins.length,2);for(let s=1,p=0,m=0;;s++){let h=u;h&&e.overloadRetries++;let g=l.pick(),ee=e.silenceMs(p,r),_=f(p)?Math.min(Math.max(c()-ee,0),ul):t.holdMs??0,v=Math.min(_+ee,c()),y=new _c(g,()=>Math.min(v,c()),a),b=ml(i,d,n),x=o<4096?void 0:e.uploadsTo(g).track(y,{size:o,silenceMs:v,extensionMs:b}),S;try{let[n,r]=await y.request(e.send,gl(t,{silenceMs:v,extensionMs:b,holdMs:_})),i=y.decode(()=>t.parse(n,r)),a=t.unfinished?.(i);if(a)throw a;return l.accepted(g),e.answered(g),e.sinceServedMs=K(),i}catch(n){if(!(n instanceof F))throw n;i&&n.applied!==`no`&&(i.maybeApplied=!0),a?.aborted&&!t.holdMs&&e.leave(g),a?.throwIfAborted(),u=n.code===`overloaded`,y.wasSilent&&x?.isNodeAlive&&(d=!0);let o=y.wasSilent||n.code===`timed_out`;p+=Number(o||u);let s=o&&v<_+r/2,c=l.finalError(g,n,R(n)),m=n.code===`timed_out`&&f(p)&&!f(p-1);if(s||m||!R(n)&&n.code!==`bad_response`||e.failed(g,n),c)throw e.sinceServedMs=K(),_l(c,i);S=l.mostInformative(y,n,s)}finally{x?.end(),h&&e.overloadRetries--}let te=s-e.origins.length;if(u?await hl(e,m++,c(),a):te>=0&&await q(Math.min(rl(te),c()),a),a?.throwIfAborted(),c()<=0)throw _l(S,i)}}function ml(e,t,n){return e?.maybeApplied?t?Math.min(n,dl):0:n}async function hl(e,t,n,r){let i=Math.min(Math.max(n/2,cl),n),a=K();do{let e=il(cl*2**Math.min(t,3));await q(Math.min(e,i-a()),r),r?.throwIfAborted()}while(e.overloadRetries>=ll&&a()<i)}function gl(e,{silenceMs:t,extensionMs:n,holdMs:r}){let{method:i,path:a,query:o={},body:s=null,idempotency:c}=e,l={...e.headers};if(c&&(l[`idempotency-key`]=c.text),c?.hasKnownAge){let e=c.maybeApplied?c.ageMs()+t+n:0;l[`idempotency-key-age`]=String(Math.ceil(e))}let u=Math.min(Math.max(Math.floor(r+(t-r)*.8),1),6e4),d=gs(o);return{method:i,path:`${a}?${d}${d&&`&`}timeout_ms=${u}`,headers:l,body:s}}function _l(e,t){if(!t)return is(e);let n=L(e,`precondition_failed`,`idempotency_mismatch`,`not_a_number`,`overflow`);return t.maybeApplied&&e.applied===`no`&&!n?rs(e):e}function eu({query:e={},body:t}){let n=Object.values(e).some(e=>typeof e==`object`&&e.length>4096);if(n||t&&t.length>2<<20)throw new F(`too_large`,n?`a key is over the limit of 1,024 bytes`:`the request is over 2 MiB`,`no`,`make it smaller, or split it`)}var tu=[`linearizable`,`per_group`,`lease`,`follower`,`stale_ok`],nu=[`signal`,`consistency`],Y=[`signal`,`idempotencyKey`];function ru(e,t,n){typeof t!=`number`&&W(e,t,n)}function X({signal:e}){if(e===void 0||`throwIfAborted`in Object(e))return e;throw I(`signal must be an AbortSignal`)}function iu({consistency:e},t=1/0){if(e!==`linearizable`){if(e===`per_group`)return t===1?void 0:`follower`;if(e===void 0||tu.includes(e))return e;throw I(`consistency must be one of ${tu.join(`, `)}`)}}function au(e){let t=e.idempotencyKey;if(t!==void 0&&(typeof t!=`string`||!/^[!#-~]+$/.test(t)))throw I(`idempotencyKey must be printable ASCII without spaces or double quotes`);return{idempotency:new fl(t,t===void 0),signal:X(e)}}var ou=`0-0`,su=new Map([[`get`,[]],[`put`,[`value`,`ttlMs`,`expiresAtMs`]],[`delete`,[]],[`incr`,[`by`]],[`append`,[`value`]],[`rename`,[`to`]],[`expire`,[`ttlMs`,`expiresAtMs`]],[`persist`,[]]]);function cu(e,t){ru(`txn`,t,[...Y,`acrossGroups`]);let{idempotency:n,signal:r}=au(t);W(`txn`,e,[`compare`,`then`,`else`]);let{compare:i,then:a,else:o}={compare:[],then:[],else:[],...e},s={compare:U(`compare`,i).map(uu),then:U(`then`,a).map(lu),else:U(`else`,o).map(lu)},c=[...s.then,...s.else].some(e=>e.op!==`get`);return{method:`POST`,path:`/txn`,query:{across_groups:String(H(`acrossGroups`,t.acrossGroups,!0))},body:_s(s),idempotency:c?n:void 0,signal:r,parse:e=>{let{succeeded:t,results:n}=G(e);return{succeeded:t,results:n.map(du)}}}}function lu(e){let t=su.get(e?.op??``);if(!t)throw I(`a step needs an op: ${[...su.keys()].join(`, `)}`);return W(`the step ${e.op}`,e,[`op`,`key`,...t]),{op:e.op===`incr`?`increment`:e.op,...nc(`key`,e.key),...(e.op===`put`||e.op===`append`)&&nc(`value`,e.value),...(e.op===`put`||e.op===`expire`)&&rc(e),...e.op===`incr`&&e.by!==void 0&&{by:us(`by`,e.by)},...e.op===`rename`&&nc(`to`,e.to)}}function uu(e){W(`a comparison`,e,[`key`,`exists`,`version`,`value`,`relation`,`number`]);let t=nc(`key`,e.key);switch(Object.keys(e).sort().join()){case`exists,key`:{let{exists:n}=e;return{...t,exists:H(`exists`,n??null)}}case`key,version`:return{...t,version:cs(e.version)};case`key,value`:return{...t,...nc(`value`,e.value)};case`key,number,relation`:{let{relation:n,number:r}=e;return{...t,relation:n,number:us(`number`,r)}}}throw I(`a comparison takes one of exists, version, value, or relation with number`)}function du(e){let t=e.version&&oc(e);return{...e.exists!==void 0&&{exists:e.exists},...(e.value??e.value_b64)!==void 0&&{value:ic(e,`value`)},...t&&t!==ou&&{version:t},...e.length!==void 0&&{length:e.length},...sc(e)}}var fu=class extends F{results;constructor(e,t){let n=e.map(({error:e})=>e),r=`${n.filter(Boolean).length} of ${n.length} writes failed; writes[${n.indexOf(t)}]: ${t.reason}`,i=n.every(e=>e?.applied===`no`)?`no`:`unknown`;super(t.code,r,i,t.next),this.results=e}static[Symbol.hasInstance](e){return e instanceof F&&`results`in e}};async function pu(e,t,n){ru(`batch`,n,[...Y,`returnErrors`]);let r=H(`returnErrors`,n.returnErrors),i=await mu(e,t,n),a=i.find(({error:e})=>e)?.error;if(a&&!r)throw new fu(i,a);return i}async function mu(e,t,n){let r=U(`writes`,t).map(lu);if(r.some(({op:e})=>e!==`put`&&e!==`delete`))throw I(`a batch can only put and delete`,`use txn`);if(r.length===0)return[];let{idempotency:i,signal:a}=au(n),o=[];function s(e,t){let n=o[t];return n?.version?n:e.error?{error:c(lc(e.error))}:{version:oc(e)}}function c(e){let t=L(e,`invalid`,`too_large`);return i.maybeApplied&&e.applied===`no`&&!t?rs(e):e}try{return await J(e,{method:`POST`,path:`/batch`,body:_s({writes:r}),idempotency:i,signal:a,parse:e=>{let{results:t}=G(e);if(t.length!==r.length)throw Error(`a result is missing`);return o=t.map(s),i.maybeApplied||=o.some(({error:e})=>e?.applied!==`no`),o},unfinished:e=>e.find(({error:e})=>R(e))?.error})}catch(e){if(o.length===0||a?.aborted)throw e;return o.map(e=>e.error?{error:c(e.error)}:e)}}function hu(e,t){return{method:`GET`,path:`/kv/`,query:{key:B(`key`,e),consistency:iu(t,1)},signal:X(t),parse:(e,t)=>{if(!t.get(`etag`)?.match(/"\d+-\d+"/))throw Error(`the version is missing`);return{value:e,ttlMs:Number(t.get(`norikv-ttl-ms`)??1/0)}}}}function gu(e,t,n){let r=U(`keys`,e).map(e=>B(`key`,e)),i=iu(n,r.length);return{method:`POST`,path:`/get`,query:{atomic:t,consistency:i},mayTakeSnapshot:!i&&r.length>1,signal:X(n),body:_s({keys_b64:r.map(uc)}),parse:e=>{let{results:t}=G(e);if(t.length!==r.length)throw Error(`a result is missing`);return t.map((e,t)=>e.exists?cc(e,r[t]):void 0)}}}function _u(e,t,n){return W(`put`,n,[`ttlMs`,`expiresAtMs`,`ifVersion`,`ifAbsent`,...Y]),{...td(`PUT`,`/kv/`,e,nd(n),n),headers:rd(n),body:B(`value`,t)}}function ed(e,t){return W(`delete`,t,[`ifVersion`,...Y]),{...td(`DELETE`,`/kv/`,e,{existed:!0},t),headers:rd(t),parse:e=>ac(G(e).existed)}}function td(e,t,n,r,i){return{method:e,path:t,query:{key:B(`key`,n),...r},...au(i),parse:e=>oc(G(e))}}function nd(e){let{ttl_ms:t,expires_at_ms:n}=rc(e);return{ttl:t&&`${t}ms`,expires_at_ms:n}}function rd(e){let t=H(`ifAbsent`,e.ifAbsent);if(!(`ifVersion`in Object(e)))return t?{"if-none-match":`*`}:{};if(t)throw I(`ifVersion and ifAbsent are mutually exclusive`,`specify only one`);let{term:n,index:r}=cs(e.ifVersion);return{"if-match":`"${n}-${r}"`}}var id=32,ad=class{#e=id;#t=[];#n=[];get isIdle(){return this.#e===id}tryEnter(){return this.#e!==0&&(this.#e--,!0)}async enter(e,t=1/0){return e?.aborted?!1:this.tryEnter()?!0:new Promise(n=>{let r=e=>{i.admit=void 0,a?.(),clearTimeout(o),n(e)},i={admit:()=>r(!0)},a=e&&ps(e,()=>r(!1)),o=t>as?void 0:setTimeout(()=>r(!1),t);this.#t.push(i)})}leave(){for(;this.#n.length+this.#t.length>0;){this.#n.length===0&&(this.#n=this.#t.splice(0).reverse());let e=this.#n.pop()?.admit;if(e){e();return}}this.#e++}},od=1e3,sd=1e3,cd=64,ld=10,ud=500,dd=class{waiter;hasResponse=!1;#e=dc(8);#t=!1;#n=!1;constructor(e){this.waiter=e}async wait(){let{cluster:e,ttlMs:t,signal:n,leftMs:r}=this.waiter,i=K();for(;!this.#n&&r()>0;){let a=e.heldTurnRequests<cd;this.#t=!0;try{let e=await(a?this.#r():this.#i());if(this.hasResponse=!0,e)return;let o=Math.min(ld+i()/8,ud);a||await q(Math.min(o,t/3,r()),n)}catch(e){if(n?.throwIfAborted(),!R(e))this.#n=!0;else if(r()>0)throw e}}}async leave(){if(!this.#t||this.#n&&!this.hasResponse)return;let{cluster:e,key:t}=this.waiter;await pl(e,{method:`DELETE`,path:`/turn/`,query:{key:t,waiter:this.#e},parse:pd},od,od/2).catch(()=>void 0)}async#r(){let{cluster:e,attemptTimeoutMs:t,leftMs:n}=this.waiter,r=Math.max(Math.ceil(Math.min(sd,n())),0),i=Math.min(r+e.timeoutMs,n()+t);e.heldTurnRequests++;try{return await pl(e,this.#a(r),i,t)}finally{e.heldTurnRequests--}}#i(){let{cluster:e,attemptTimeoutMs:t,leftMs:n}=this.waiter;return J(e,this.#a(0),{queue:e.lockQueue,attemptTimeoutMs:t,leftMs:n})}#a(e){let{key:t,ttlMs:n,signal:r}=this.waiter;return{method:`POST`,path:`/turn/`,query:{key:t,waiter:this.#e,ttl:`${n}ms`,wait_ms:e},holdMs:e,signal:r,parse:pd}}};async function fd(e,t){let{cluster:n,key:r,signal:i,leftMs:a}=e,o=pc(r),s=n.lockWaiters.get(o)??new ad;n.lockWaiters.set(o,s);let c=s.tryEnter()||await s.enter(i,Math.max(a(),0));try{return i?.throwIfAborted(),await t()}finally{c&&(s.leave(),s.isIdle&&n.lockWaiters.delete(o))}}function pd(e){return ac(G(e).granted)}var md=500;async function hd(e,t,n){W(`watch`,n,[`cursor`,`expiries`,`signal`]);let r=X(n),{cursor:i=``}=n;if(typeof i!=`string`||n.cursor===``)throw I("cursor must be the `cursor` of a scan or a watch, or undefined");let a={prefix:B(`prefix`,t),expiries:H(`expiries`,n.expiries,!0)},o=new AbortController,s;function c(){s?.(),o.abort()}async function*l(t){r?.throwIfAborted(),s=r&&ps(r,c);try{yield*gd(e,{...a,cursor:t},o.signal),r?.throwIfAborted()}finally{s?.()}}let u=l(i);i=(await u.next()).value?.cursor??i;let d={events:[],cursor:i};async function*f(){try{for(;!o.signal.aborted&&!r?.aborted;){let e=d.events.pop();d.events.length===0&&(i=d.cursor),e?yield e:(d=(await u.next()).value??d,d.events.reverse())}r?.throwIfAborted()}finally{await u.return(void 0),u=l(d.cursor),p=f()}}let p=f();return{get cursor(){return i},close:c,[Symbol.asyncIterator]:()=>p}}async function*gd(e,t,n){let r=()=>n.aborted,i,a,o=new el(e);for(;!r();){let s=md+e.silenceMs(i?.silences??0),c=a?.others.shift()??o.pick(),l=new _c(c,()=>s,n);try{let n=`/watch?${gs({...t,expiries:String(t.expiries)})}`;await l.stream(e.send,{method:`GET`,path:n,headers:{},body:null}),o.accepted(c),t.cursor&&(yield{events:[],cursor:t.cursor}),s+=4500;for await(let n of _d(l))t={...t,cursor:n.cursor},i&&(o=new el(e)),i=a=void 0,yield n}catch(t){if(r())return;if(!(t instanceof F))throw t;let s=t.code===`compacted`,u=R(t)||L(t,`internal`,`corrupt`,`no_space`),d=o.finalError(c,t,s||u);if((u||t.code===`bad_response`)&&e.failed(c,t),d)throw is(d);let f=o.mostInformative(l,t);if(s&&(a??={error:t,others:e.after(c)}),a?.others.length===0)throw a.error;if(i??={elapsedMs:K(),attempts:0,silences:0},!a&&i.elapsedMs()>=e.timeoutMs)throw is(f);i.silences+=Number(l.wasSilent),await q(rl(i.attempts++),n)}finally{l.close()}}}async function*_d(e){let t=[],n=[];for(let r;r=await e.read();){if(t.push(r),!r.includes(10))continue;let[i,a]=ec(tc(t));t=[a];for(let t of i){let r=e.decode(()=>ef(G(t)));if(r instanceof F)throw r;typeof r==`string`?(yield{events:n,cursor:r},n=[]):n.push(r)}}throw e.lost(`the node closed the watch`)}function ef(e){switch(e.event){case`put`:return{type:`put`,...cc(e)};case`delete`:{let t=e.expired===!0;return{type:`delete`,key:ic(e,`key`),version:oc(e),expired:t}}case`cursor`:return ac(e.cursor);default:return lc(e)}}var tf=1e3,nf=32,rf=`the lock has expired, or another client removed it`;async function af(e,t,n){W(`lock`,n,[`ttlMs`,`waitMs`,`owner`,`signal`]);let r=V(`ttlMs`,n.ttlMs,1,as)??1e4,i=V(`waitMs`,n.waitMs,0)??1/0,a=K(),o={cluster:e,key:B(`key`,t),owner:ls(`owner`,n.owner)??B(`owner`,`norikv-client`),ttlMs:r,attemptTimeoutMs:Math.min(Math.max(r/9,500),e.attemptTimeoutMs),signal:X(n),leftMs:()=>i-a()},s=new dd(o),c;try{return c=await fd(o,()=>of(o,s))}finally{c||await s.leave()}}async function of(e,t){let{signal:n,leftMs:r}=e,i=r()<1/0,a=!1,o;for(let s=0;;)try{o||await t.wait();let r=o??=new fl,c=await df(e,r);if([o,i,s]=[void 0,!0,0],!c){if(await cf(e,t))continue;n?.throwIfAborted();return}if(r.ageMs()<e.ttlMs)return uf(e,t,c,r);if(await mf(e,c,n),a)throw hf(`the lock expired twice while it was being acquired`);a=!0}catch(a){n?.aborted&&o?.maybeApplied&&await sf(e,o),n?.throwIfAborted();let c=L(a,`idempotency_expired`);if(!(i||=t.hasResponse||!L(a,`unreachable`))||!(R(a)||c)||r()<=0)throw a;(c||!o?.maybeApplied)&&(o=void 0),await q(rl(s++),n)}}async function sf(e,t){let{cluster:n,key:r}=e;try{await pl(n,ed(r,{ifVersion:await pl(n,pf(e,{ifAbsent:!0},t),od,od/2)}),od,od/2)}catch{}}async function cf(e,t){let{cluster:n,key:r,signal:i,leftMs:a}=e,o=Math.min(tf,e.ttlMs/3),s=new AbortController,c=new AbortController,l,u=i&&ps(i,()=>c.abort());try{for(;a()>0;){if(n.lockWatches<nf&&(l??=lf(e,s.signal,()=>c.abort()).catch(()=>void 0)),await t.wait(),a()<=0)return!0;c=new AbortController;let u=await z(`not_found`,J(n,hu(r,{signal:i}),{queue:n.lockQueue,leftMs:a}));if(!u)return!0;await q(Math.min(u.ttlMs+10,o,a()),c.signal)}return!1}catch(e){if(R(e))return a()>0;throw e}finally{u?.(),s.abort()}}async function lf({cluster:e,key:t},n,r){e.lockWatches++;try{let i=!1;for await(let a of gd(e,{prefix:t,cursor:``,expiries:!1},n))(a.events.some(e=>!e.value&&e.key.length===t.length)||!i)&&r(),i=!0}finally{e.lockWatches--}}function uf(e,t,n,r){let i=new AbortController,[a,o]=[n,r.ageMs],s=[],c,l,u=()=>e.ttlMs-o(),d=()=>!l&&!i.signal.aborted;function f(e=`the lock was not renewed in time`){s.forEach(clearTimeout),d()&&i.abort(hf(e))}function p(){s.forEach(clearTimeout),d()&&(s=[nl(()=>void(c=m()),u()-e.ttlMs*2/3),nl(()=>f(),u())])}async function m(){let t=new fl;for(let n=0;d()&&u()>0;n++)try{let n=await ff(e,a,t,u());n?[a,o]=[n,t.ageMs]:f(rf),p();return}catch{await q(rl(n))}}return p(),{token:n,get signal(){return u()<=0&&f(),i.signal},release(){return u()<=0&&f(),s.forEach(clearTimeout),l??=(async()=>{await c;try{!i.signal.aborted&&!await mf(e,a)&&i.abort(hf(rf))}finally{await t.leave()}if(i.signal.aborted)throw i.signal.reason})()}}}function df(e,t){let{cluster:n,attemptTimeoutMs:r,signal:i}=e;return z(`precondition_failed`,J(n,{...pf(e,{ifAbsent:!0},t),signal:i},{queue:n.lockQueue,attemptTimeoutMs:r}))}function ff(e,t,n,r){let{cluster:i}=e;return z(`precondition_failed`,pl(i,pf(e,{ifVersion:t},n),Math.min(i.timeoutMs,r),e.attemptTimeoutMs))}function pf({key:e,owner:t,ttlMs:n},r,i){return{..._u(e,t,{...r,ttlMs:n}),idempotency:i}}function mf({cluster:e,key:t},n,r){return z(`precondition_failed`,pl(e,ed(t,{ifVersion:n,signal:r})))}function hf(e){return new F(`lock_lost`,e,`unknown`,`stop the work that it protects and check it, or use a longer ttlMs`)}var gf=1e4,_f=500,ep=class{cluster;#e;#t;#n;#r;#i;constructor(e){this.cluster=e}attach(e,t){this.#e=new WeakRef(e),this.#t=t&&new WeakRef(t)}keep(e){this.#n=e,clearTimeout(this.#r),this.#r=nl(()=>this.#a(e),gf)}forget(){this.#n=void 0,clearTimeout(this.#r),this.#i?.abort()}release(){let e=this.#n;this.forget(),e!==void 0&&this.#o(`DELETE`,e,_f)}#a(e){if(!this.#e?.deref()||this.#t?.deref()?.aborted){this.release();return}this.keep(e),this.#i?.abort(),this.#i=new AbortController;let t=Math.min(this.cluster.attemptTimeoutMs,gf/2);this.#o(`PUT`,e,t,this.#i.signal)}async#o(e,t,n,r){let i=this.cluster.pick(),a={method:e,path:`/snapshot?${gs({cursor:t})}`,headers:{},body:null};try{await new _c(i,()=>n,r).request(this.cluster.send,a,202)}catch(t){e===`PUT`&&!r?.aborted&&t instanceof F&&this.cluster.failed(i,t)}}},tp=[`prefix`,`start`,`end`],np=`watch-cursor=body`,rp=`snapshot`,ip=3;function ap(e,t,n,r){return J(e,{method:`GET`,path:`/kv`,query:t,headers:{prefer:n?`${np}, ${rp}`:np},mayTakeSnapshot:!t.consistency,signal:r,parse:(e,t)=>{let[n,r]=ec(e),i=G(n.shift()??r).cursor;if(!i||r.length>0)throw Error(`the page is incomplete`);return{entries:n.map(e=>{let t=G(e);return{...cc({value:``,...t}),...t.folder&&{folder:!0}}}),position:i,cursor:t.get(`norikv-cursor`)??void 0,continuity:dp(t)}}})}async function op(e,t){return W(`count`,t,[...tp,...nu]),sp(e,{method:`GET`,path:`/count`,query:{...up(t),consistency:iu(t)},signal:X(t)})}async function sp(e,t){let n={...t,headers:{prefer:rp},mayTakeSnapshot:!0};for(let r=0;;r++)try{return await cp(e,t.query?.consistency?t:n)}catch(e){if(!L(e,`snapshot_lost`)||r===ip)throw e}}async function cp(e,t){let n={...t.query},r=0,i;do{let a=await J(e,{...t,query:n,parse:(e,t)=>({...mp(e),continuity:dp(t)})});pp(i,a.continuity),i=a.continuity,r+=a.keys,n.continuation=a.continuation}while(n.continuation);return r}async function lp(e,t){W(`deleteRange`,t,[...tp,`confirm`,`dryRun`,`signal`]);let n=X(t),r=H(`confirm`,t.confirm),{prefix:i,from:a,to:o}=up(t),s=tp.filter(e=>e in t),c=s.find(e=>!t[e]?.length);if(!r&&(c||s.length===0))throw I(`${c??`the range`} is empty or undefined, which could delete every key`,`give it a value, or add confirm: true`);let l={prefix:i,from:a,to:o?.length?o:void 0,all:r},u={method:`DELETE`,path:`/kv`,signal:n,parse:mp};if(H(`dryRun`,t.dryRun))return sp(e,{...u,query:{...l,dry_run:!0}});let{continuation:d}=await J(e,{...u,query:{...l,prepare:!0}}),{text:f}=new fl,p=0;try{for(;d;){let t=new fl(f),n=await J(e,{...u,query:{...l,continuation:d},idempotency:t});p+=n.keys,d=n.continuation}}catch(e){throw p===0||n?.aborted||!(e instanceof F)?e:rs(e,`; earlier requests in this deletion removed ${p} keys`)}return p}function up({prefix:e,start:t,end:n}){return{prefix:ls(`prefix`,e),from:ls(`start`,t),to:ls(`end`,n)}}function dp(e){return e.get(`norikv-snapshot`)??`none`}function fp(e){return e===`new`||e===`same`}function pp(e,t){if(fp(e)&&t!==`same`)throw new F(`snapshot_lost`,`the snapshot no longer exists`,`no`,`discard what was read, and start again`)}function mp(e){let t=G(e);return{keys:ac(t.count??t.deleted),continuation:t.continuation}}async function hp(e,t,n){ru(`run`,n,[`signal`]);let r=X(n);if(typeof t!=`function`)throw I(`run takes a function`);let i=K();for(let n=1;;n++){r?.throwIfAborted();let a=new gp(e,{signal:r}),o=(async()=>t(a))(),[{status:s}]=await Promise.allSettled([o]);if(await a.commit(s===`fulfilled`))return o;if(i()>=e.timeoutMs)throw new F(`timed_out`,`other clients changed the transaction's keys in each of ${n} attempts`,`no`,`try again, or use txn, which waits its turn`);await q(rl(n-1),r)}}var gp=class{cluster;options;#e=new Map;#t=[];#n=new Map;#r=!1;constructor(e,t){this.cluster=e,this.options=t}async get(e){let[t,n]=this.#a(e),r=this.#n.get(n);if(r)return r.op===`put`?r.value.slice():void 0;let i=this.#e.get(n)??this.#i(t);return this.#e.set(n,i),(await i)?.value.slice()}put(e,t,n={}){W(`put`,n,[`ttlMs`,`expiresAtMs`]);let[r,i]=this.#a(e);this.#n.set(i,{op:`put`,key:r,value:B(`value`,t),...n})}delete(e){let[t,n]=this.#a(e);this.#n.set(n,{op:`delete`,key:t})}async commit(e){this.#r=!0;let[t,n]=[this.#t,e?[...this.#n.values()]:[]];return n.length===0&&t.length<=1||(await J(this.cluster,cu({compare:t,then:n},this.options))).succeeded}async#i(e){let[t]=await J(this.cluster,gu([e],!1,this.options));return this.#t.push(t?{key:e,version:t.version}:{key:e,exists:!1}),t}#a(e){if(this.#r)throw I(`the transaction has ended`,`await its work within run`);let t=B(`key`,e);return[t,uc(t)]}},_p=class{#e;constructor(e){this.#e=e}get endpoints(){return[...this.#e.origins]}async get(e,t={}){return ru(`get`,t,nu),(await z(`not_found`,J(this.#e,hu(e,t))))?.value}async getEntry(e,t={}){return ru(`getEntry`,t,nu),(await J(this.#e,gu([e],!1,t)))[0]}async getMany(e,t={}){W(`getMany`,t,[`atomic`,...nu]);let n=H(`atomic`,t.atomic);return U(`keys`,e).length===0?[]:(await J(this.#e,gu(e,n,t))).map(e=>e?.value)}async put(e,t,n={}){return J(this.#e,_u(e,t,n))}async delete(e,t={}){return J(this.#e,ed(e,t))}async compareAndSet(e,t,n,r={}){W(`compareAndSet`,r,[`ttlMs`,`expiresAtMs`,...Y]);let{ttlMs:i,expiresAtMs:a,...o}=r,s=t===void 0?{key:e,exists:!1}:{key:e,value:t},c={op:`put`,key:e,value:n,ttlMs:i,expiresAtMs:a};return(await this.txn({compare:[s],then:[c]},o)).succeeded}async incr(e,t=1,n={}){return J(this.#e,(W(`incr`,n,Y),{...td(`POST`,`/incr/`,e,{by:us(`by`,t)},n),parse:e=>BigInt(G(e).value_text)}))}async expire(e,t){return await z(`not_found`,J(this.#e,(W(`expire`,t,[`ttlMs`,`expiresAtMs`,`ifVersion`,...Y]),{...td(`PUT`,`/ttl/`,e,nd(t),t),headers:rd(t)})))!==void 0}async persist(e,t={}){return await z(`not_found`,J(this.#e,(ru(`persist`,t,[`ifVersion`,...Y]),{...td(`DELETE`,`/ttl/`,e,{},t),headers:rd(t)})))!==void 0}batch(e,t={}){return pu(this.#e,e,t)}scan(e={}){return function(e,t){W(`scan`,t,[...tp,`reverse`,`limit`,`pageSize`,`keysOnly`,`delimiter`,...nu]);let n=X(t),r=V(`limit`,t.limit,0)??1/0,i=V(`pageSize`,t.pageSize)??1e3,a={...up(t),consistency:iu(t),reverse:H(`reverse`,t.reverse),keys_only:H(`keysOnly`,t.keysOnly),delimiter:ls(`delimiter`,t.delimiter)},o;async function*s(t){let s,c=!1;try{for(let l=r,u=0;l>0;){let r=!a.consistency&&(s!==void 0||l>i),d={cursor:s?.cursor,watch_cursor:s?.position},f={...a,...d,limit:Math.min(i,l)},p;try{p=await ap(e,f,r,n),pp(s?.continuity,p.continuity)}catch(e){if(!L(e,`snapshot_lost`)||(t.forget(),c||++u>ip))throw e;s=void 0;continue}s=p,o=p.position,l=p.cursor===void 0?0:l-p.entries.length,fp(p.continuity)&&(r||l>0)&&p.cursor!==void 0?t.keep(p.cursor):t.forget(),l<=0&&t.release(),c||=p.entries.length>0,yield*p.entries}}finally{t.release()}}return{get cursor(){if(!o)throw I(`the scan has no cursor yet`,`iterate over it first`);return o},[Symbol.asyncIterator](){let t=new ep(e),r=s(t);return t.attach(r,n),r}}}(this.#e,e)}count(e={}){return op(this.#e,e)}deleteRange(e){return lp(this.#e,e)}async txn(e,t={}){return J(this.#e,cu(e,t))}run(e,t={}){return hp(this.#e,e,t)}watch(e,t={}){return hd(this.#e,e,t)}lock(e,t={}){return af(this.#e,e,t)}},em=/^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN) |error \(Connect\)/,tm=[`token`,`allowPlaintextToken`,`timeoutMs`,`attemptTimeoutMs`],nm=1e4,rm=class{origins;timeoutMs;attemptTimeoutMs;send;queue=new ad;lockQueue=new ad;lockWatches=0;lockWaiters=new Map;heldTurnRequests=0;overloadRetries=0;sinceServedMs=()=>1/0;#e=new Map;#t=new Map;#n;constructor(e,t,n){W(`Client`,t,tm);let r=typeof e==`string`?e.split(`,`):e;if(this.origins=[...new Set(U(`endpoints`,r).map(e=>function(e,t){let n=`use HOST:PORT or https://HOST:PORT, with an IPv6 address in brackets`;if(typeof e!=`string`||e.includes(`@`)||e.match(ns))throw I(`an endpoint must be a string without a user name or a token`,n);let r=e.trim();try{let e=new URL(/:\d+\/?$/.test(r)&&!r.includes(`://`)?`${t}://${r}`:r);if(/^https?:$/.test(e.protocol)&&e.href===`${e.origin}/`)return e.origin}catch{}throw I(`the endpoint "${r}" is not a valid node address`,n)}(e,n.scheme)))],!this.origins[0])throw I(`the list of endpoints is empty`);this.#n=this.origins[0],this.timeoutMs=V(`timeoutMs`,t.timeoutMs,1,as)??3e4,this.attemptTimeoutMs=V(`attemptTimeoutMs`,t.attemptTimeoutMs,1,6e4)??Math.min(2e3,this.timeoutMs/Math.min(this.origins.length,2));let i=function(e,t){let n=H(`allowPlaintextToken`,t.allowPlaintextToken),r=t.token;if(r===void 0)return;if(typeof r!=`string`||!/^[!-~]+$/.test(r.trim()))throw I(`the token is empty or malformed`,"use one from `norikv token create`");let i=/^https:|^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/,a=e.find(e=>!i.test(e));if(a&&!n)throw I(`the token would be sent to ${a} in plain text`,"pass the cluster's `ca`, use https://, or set allowPlaintextToken");return`Bearer ${r.trim()}`}(this.origins,t),a=`send`in n?n.send:function(e){return(t,{path:n,...r},i)=>{let a=new AbortController,o;return async function(){let{signal:s}=a,c={...r,signal:s,redirect:`manual`,cache:`no-store`},{status:l,headers:u,body:d}=await e(t+n,c);i.onHead(l,{get:e=>e===`content-encoding`?null:u.get(e)});let f=d?.getReader();for(let e;e=(await f?.read())?.value;)i.onData(e)||await new Promise(e=>o=e);i.onEnd()}().catch(e=>{let{cause:t=e}=e,{message:n,code:r}=t,a=[n,r].find(Boolean)??`the request failed`,o=t!==e&&em.test(`${r??``} ${a}`);i.onFailure(a,o?`connect`:`sent`)}),{resume:()=>o?.(),abort:()=>a.abort()}}}(n.fetch);this.send=(e,t,n)=>(i&&(t.headers.authorization=i),a(e,t,n))}uploadsTo(e){let t=this.#t.get(e)??new sl(e,this.send);return this.#t.set(e,t),t}pick(){if(!this.#e.has(this.#n))return this.#n;let e=performance.now(),t=[this.#n,...this.after(this.#n)].find(t=>(this.#e.get(t)??0)<=e);return this.#n=t??this.#n}after(e){let t=this.origins.indexOf(e);return[...this.origins.slice(t+1),...this.origins.slice(0,t)]}prefer(e){this.#n=e,this.answered(e)}answered(e){this.#e.delete(e)}failed(e,t){L(t,`unreachable`,`bad_response`)&&this.#e.set(e,performance.now()+nm),this.leave(e)}leave(e){this.#n===e&&(this.#n=this.after(e)[0]??e)}silenceMs(e,t=this.attemptTimeoutMs){return t*2**Math.min(Math.floor(e/this.origins.length),4)}},im=class extends _p{constructor(e,t,n){let{origin:r}=location,i=async(e,t)=>{let i=await fetch(`.${e.slice(r.length)}`,t);return n(i),i},a={token:e||void 0,timeoutMs:t,attemptTimeoutMs:t/3},o={fetch:i,scheme:`https`};super(new rm(r,{...a,allowPlaintextToken:!0},o))}},am=e=>L(e,`precondition_failed`);function om(e){return e instanceof F?e.code===`unreachable`?`The node that serves this console is not responding.`:e.code===`no_leader`?`A Raft group has no leader. See the Health view for details.`:`${M(e.code===`unauthenticated`?ur:e.reason)}.`:`${M(_r(e))}.`}var sm=e=>({text:om(e),mayPass:!L(e,`invalid`,`unauthenticated`,`forbidden`,`too_large`)});function cm(e){let t=e instanceof F&&e.applied!==`no`;return`${om(e)} ${t?`The write may have been applied.`:`Nothing was written.`}`}var lm=new TextEncoder,um=new TextDecoder(`utf-8`,{fatal:!0,ignoreBOM:!0}),Z=e=>lm.encode(e);function Q(e){try{return um.decode(e)}catch{}}var dm=(e,t)=>t.every((t,n)=>e[n]===t),fm=(e,t)=>e.length===t.length&&dm(e,t),pm=e=>pc(e).replace(/[^\w.~:/-]/g,e=>`%${fc(e.charCodeAt(0))}`),mm=e=>tc(e.split(/%([\da-f]{2})/i).map((e,t)=>t%2?Uint8Array.of(parseInt(e,16)):Z(e))),
/**
* @license
* Copyright 2021 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/hm=_n(class extends er{constructor(){super(...arguments),this.key=D}render(e,t){return this.key=e,t}update(e,[t,n]){return t!==this.key&&(mn(e),this.key=t),n}}),gm=/((?:[\p{C}\p{Default_Ignorable_Code_Point}]|[^\S ]|^ | $)+)/u,_m=/((?:[^ -~]|^ | $)+)/;function eh(e){let t=Q(e),n=t?.split(gm)??pc(e).split(_m),r=e=>{let n=t===void 0?Array.from(e,e=>e.charCodeAt(0)):Z(e);return w`<span class="escape"
      >${Array.from(n,e=>`\\x${fc(e)}`).join(``)}</span
    >`};return w`<bdi class="name">${n.map((e,t)=>t%2?r(e):e)}</bdi>`}var th=4e9,nh=`If this key is a lock, changing its TTL revokes it. No client can then acquire the lock until the key expires or is deleted.`,rh={text:`Text`,json:`JSON`,hex:`Hex`};function ih({version:e,value:{length:t},expiresAtMs:n},r){return w`<p id="facts">
    Version <b>${e}</b> · ${N(t)} ·
    ${n===void 0?`does not expire`:n>r?`expires in ${ni(n-r)}`:`may have expired`}
  </p>`}function ah(e,{base:t,draft:n,conflict:r,jsonWarning:i}){return w`<p class="small">${[`Editing version ${t.version} as ${n.format}.`,n.hasReturns&&`␍ represents a carriage return.`,t.expiresAtMs!==void 0&&`Saving does not change the expiry time.`].filter(Boolean).join(` `)}</p>
    <textarea
      aria-label="New value"
      spellcheck="false"
      autocomplete="off"
      ?readonly=${e.isWriting}
      .value=${n.text}
      @input=${t=>e.setDraft(t.target.value)}
      ${lr(oi)}
    ></textarea>
    ${i&&w`<p class="row harm" id="json-warning" role="alert">Not saved: the value is no longer valid JSON. ${i.error}.</p>`}
    <div class="row">
      <button
        class="main"
        ?disabled=${e.isWriting||r!==void 0}
        @click=${()=>void e.checkAndSave(t)}
      >
        Save
      </button>
      <button ?disabled=${e.isWriting} @click=${()=>e.cancel()}>Discard changes</button>
      ${i&&w`<button class="harm" @click=${()=>void e.save(i.seen)}>Save anyway</button>`}
    </div>`}var oh=[`:`,`/`,`.`,``],sh=1025;function ch(e){let t=e=>{let t=RegExp(`[?&]${e}=([^&]*)`).exec(location.hash)?.[1];return t===void 0?void 0:mm(t).slice(0,sh)},[n]=e,r=t(`by`),i=oh.find(e=>e&&n?.at(-1)===e.charCodeAt(0));return{prefix:t(`prefix`)??(n&&e.length===1?n:Z(``)),delimiter:oh.find(e=>r&&e===Q(r))??i??`:`,key:t(`key`)}}var $=({prefix:e,delimiter:t,key:n})=>`#keys?prefix=${pm(e)}&by=${t}${n?`&key=${pm(n)}`:``}`,lh=(e,t)=>t.length===0?Z(``):t.find(t=>dm(e,t));function uh({prefix:e,delimiter:t},n){let r=[n.length];for(let i=n.length;i<e.length;i++)e[i]===t.charCodeAt(0)&&r.push(i+1);let i=Q(e.subarray(r.at(-1)));return i===void 0||/[\r\n]/.test(i)?{ends:[...r,e.length],rest:``}:{ends:r,rest:i}}var dh=50,fh={ms:5e3,changes:1e4,bytes:32<<20},ph=class{prefix;changed;error=``;#e=[];#t=0;#n;#r=!1;#i=``;constructor(e,t,n){this.prefix=t,this.changed=n,this.#a(e).catch(e=>{this.#r||this.stop(om(e))})}stop(e){this.error=e,this.close(),this.changed()}close(){this.#r=!0,this.#n?.close()}async#a(e){let t=this.#n=await e.watch(this.prefix);this.#i=ai(Date.now()),this.#r?t.close():this.changed();let n={since:0,changes:0,bytes:0};for await(let e of t){let t=performance.now();if(t-n.since>fh.ms&&(n={since:t,changes:0,bytes:0}),n.bytes+=e.value?.length??0,++n.changes>fh.changes||n.bytes>fh.bytes)throw Error(`keys are changing too quickly to display; watch a more specific prefix`);let r=e.type===`put`?`put, ${N(e.value.length)}`:e.expired?`expired`:`deleted`;this.#e.unshift({key:e.key,what:`${r} · ${e.version}`}),this.#e.length=Math.min(this.#e.length,dh),this.#t++,this.changed(e.key)}}render(e){return w`<section class="card" id="changes">
      <h2>
        Changes ${this.prefix.length?w`under ${eh(this.prefix)}`:`to all keys`}
        <small>newest first</small>
      </h2>
      ${this.error&&w`<p class="harm" role="alert">The watch has stopped. ${this.error}</p>`}
      <p>${this.#o()}</p>
      <ul class="rows">
        ${this.#e.map(({key:t,what:n})=>w`<li>
              <a href=${$({...e,key:t})}
                >${eh(t)} <span class="small muted">${n}</span></a
              >
            </li>`)}
      </ul>
    </section>`}#o(){if(!this.#n)return this.error?``:`Starting the watch…`;let e=this.#e.length,t=e===0?`No changes`:j(this.#t,`change`),n=e<this.#t?`The latest ${A(e)} of ${t}`:t;return this.error?`${n} from ${this.#i} until it stopped.`:`Watching. ${n} since ${this.#i}.`}},mh=100,hh=class{client;prefix;delimiter;update;rows;error;starts=[];next;#e=0;constructor(e,t,n,r){this.client=e,this.prefix=t,this.delimiter=n,this.update=r}isOutdatedBy(e){return this.error?this.error.mayPass:this.rows?.some(({expiresAtMs:t=1/0})=>t<=e)??!1}turn(e){e<0?this.starts.pop():this.next&&this.starts.push(this.next),this.rows=this.next=this.error=void 0,this.update(),this.load()}async load(){let e=++this.#e,t=[],n;try{let e=this.client.scan({prefix:this.prefix,start:this.starts.at(-1),delimiter:this.delimiter||void 0,keysOnly:!0,limit:101});for await(let n of e)t.push(n)}catch(e){n=sm(e)}e===this.#e&&(this.rows=n?void 0:t.slice(0,mh),this.next=t[mh]?.key,this.error=n,this.update())}},gh={text:65536,json:65536,hex:16384},_h=16,eg=16,tg=class{value;formats;#e;constructor(e){this.value=e;let t=Q(e);this.formats=t===void 0?[`hex`]:ig(t)?[`text`,`json`,`hex`]:[`text`,`hex`]}parts(e){return Math.max(1,Math.ceil(this.#t(e).length/gh[e]))}show(e,t){let[n,r]=this.#n(e,t),i=this.#t(e).subarray(n,r);return e===`hex`?sg(i,(e,t)=>{let r=String.fromCharCode(...e).replace(/[^ -~]/g,`.`);return`${(n+t).toString(16).padStart(6,`0`)}  ${og(e).padEnd(48)} ${r}`}):(Q(i)??``).replace(/[^\t\n -~\u0080-\uffff]/g,ag)}draft(e){let t=e===`hex`?sg(this.value,og):Q(this.value);if(!(t===void 0||t.includes(`\r`)&&t.includes(`␍`)))return{format:e,text:t.replaceAll(`\r`,`␍`),hasReturns:t.includes(`\r`)}}#t(e){return e===`json`?this.#e??=Z(function(e){let t=0,n=()=>`
${`  `.repeat(Math.min(t,eg))}`;return e.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g,e=>{if(e.startsWith(`"`))return e;if(e===`[`||e===`{`)t++;else if(e===`]`||e===`}`)return t--,n()+e;else if(e!==`,`)return e===`:`?`: `:e.replace(/\s/g,``);return e+n()})}(Q(this.value)??``)):this.value}#n(e,t){let n=this.#t(e),r=t=>{let r=Math.min(n.length,t*gh[e]);for(;e!==`hex`&&(n[r]??0)>>6==2;)r--;return r};return[r(t),r(t+1)]}};function ng({format:e,text:t,hasReturns:n}){return e===`hex`?rg(t):Z(n?t.replaceAll(`␍`,`\r`):t)}function rg(e){for(let[t,n]of e.split(`
`).entries()){let e=n.split(/\s+/).find(e=>e.length%2||/[^\da-f]/i.test(e));if(e)throw Error(`invalid hex “${e.slice(0,12)}” on line ${t+1}; write each byte as two hex digits`)}return Uint8Array.from(e.match(/\S\S/g)??[],e=>parseInt(e,16))}function ig(e){try{return/^\s*[[{]/.test(e)&&JSON.parse(e)!==void 0}catch{return!1}}var ag=e=>e===``?`␡`:String.fromCharCode(9216+e.charCodeAt(0)),og=e=>Array.from(e,fc).join(` `);function sg(e,t){let n=[];for(let r=0;r<e.length;r+=_h)n.push(t(e.subarray(r,r+_h),r));return n.join(`
`)}var cg=class{client;folder;on;#e={key:``,value:``,format:`text`,seconds:``};#t=``;#n=!1;constructor(e,t,n){this.client=e,this.folder=t,this.on=n}hasText(){return this.#e.key!==``||this.#e.value!==``}render(){let[e,t]=[this.#e,this.folder],n=t=>n=>e[t]=n.target.value;return w`<form class="card" id="value" aria-label="New key" @submit=${n=>{n.preventDefault(),this.#r(tc([t,Z(e.key)]))}}>
      <h2>New key</h2>
      <p class="harm" role="alert">${this.#t}</p>
      <div class="row">
        ${t.length>0?eh(t):``}
        <input
          aria-label="Key"
          placeholder="key"
          required
          spellcheck="false"
          autocomplete="off"
          .value=${e.key}
          @input=${n(`key`)}
          ${lr(oi)}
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
        <select aria-label="Value format" @change=${n(`format`)}>
          ${[`text`,`hex`].map(t=>w`<option value=${t} .selected=${t===e.format}>as ${t}</option>`)}
        </select>
        <label class="pager"
          >Expires after
          <input
            type="number"
            min="1"
            max=${th}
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
    </form>`}async#r(e){let{value:t,format:n,seconds:r}=this.#e;[this.#n,this.#t]=[!0,``],this.on.update();try{let i={ifAbsent:!0,ttlMs:r?1e3*Number(r):void 0};await this.client.put(e,n===`hex`?rg(t):Z(t),i),this.on.done(e)}catch(e){this.#t=am(e)?`This key already exists. Nothing was overwritten.`:cm(e)}this.#n=!1,this.on.update()}},lg=class{client;key;on;found;format=`text`;part=0;shown=``;edit;ttlForm;hadTtl=!1;doomed;notice;readError;isWriting=!1;#e=0;constructor(e,t,n){this.client=e,this.key=t,this.on=n}async refresh(){if(this.edit||this.doomed||this.ttlForm||this.isWriting){this.readError=void 0;return}let e=this.found;await this.#n()&&this.found!==e&&(this.#r(``),e===null&&this.on.written())}isOutdatedBy(e){return this.readError?this.readError.mayPass:this.found===null?this.hadTtl:(this.found?.entry.expiresAtMs??1/0)<=e}show(e,t){let n=this.found?.content;n&&(this.format=n.formats.includes(e)?e:n.formats[0]??`hex`,this.part=Math.max(0,Math.min(t,n.parts(this.format)-1)),this.shown=n.show(this.format,this.part)),this.on.update()}beginEdit(){if(!this.found)return;this.format===`json`&&this.show(`text`,0);let e=this.found.content.draft(this.format===`hex`?`hex`:`text`);this.edit=e&&{base:this.found.entry,draft:e},this.#r(e?``:`This value contains both carriage returns and the ␍ symbol, which the text editor cannot distinguish. Edit it as hex.`,!0)}setDraft(e){this.edit&&(this.edit.draft.text=e,this.edit.jsonWarning&&(this.edit.jsonWarning=void 0,this.on.update()))}beginTtlChange(){this.ttlForm={seconds:``,isUnconditional:!1},this.#r(``)}askToDelete(){this.doomed=this.found?.entry,this.#r(``)}cancel(){this.edit=this.doomed=this.ttlForm=void 0,this.#r(``),this.#n()}async checkAndSave(e){let{edit:t}=this;if(!t)return;let n=function(e,t){if(ig(Q(e)??``))try{let e=Q(ng(t));if(e===void 0)return`The value is not valid UTF-8`;JSON.parse(e)}catch(e){return e instanceof SyntaxError?_r(e):void 0}}(t.base.value,t.draft);if(n===void 0)return this.save(e);t.jsonWarning={error:n,seen:e},this.on.update()}async save(e){let{edit:t}=this;if(!t)return;t.jsonWarning=void 0;let n=e?{ifVersion:e.version,expiresAtMs:e.expiresAtMs}:{ifAbsent:!0},r=await this.#t(async()=>{let e=await this.client.put(this.key,ng(t.draft),n);return this.edit=void 0,`Saved as version ${e}.`},`The key has changed since you read it. Nothing was overwritten.`),i=this.found?.entry;r&&i&&fm(i.value,ng(t.draft))?(this.edit=void 0,this.#r(`The key already has this value, at version ${i.version}.`)):r&&(t.conflict=(this.found?.content.parts(this.format)??1)===1?`shown_whole`:`shown_in_parts`),this.on.update()}async changeTtl(e,t){let n=this.ttlForm?.isUnconditional?{}:{ifVersion:e.version};await this.#t(async()=>{let e=await(t===void 0?this.client.persist(this.key,n):this.client.expire(this.key,{...n,ttlMs:t}));if(this.ttlForm=void 0,!e)throw this.found=null,Error(`the key no longer exists`);return t===void 0?`TTL removed.`:`TTL updated.`},`The key has been modified since you read it. The TTL was not changed.`),this.on.update()}async delete(){let{doomed:e}=this;e&&(await this.#t(async()=>(await this.client.delete(this.key,{ifVersion:e.version}),this.hadTtl=!1,`Deleted version ${e.version}.`),`The key is no longer at version ${e.version}. Nothing was deleted.`),this.doomed=void 0,this.on.update())}async#t(e,t){if(this.isWriting)return!1;this.isWriting=!0,this.#r(``);try{return this.#r(await e()),this.on.written(),await this.#n(),!1}catch(e){return this.#r(am(e)?t:cm(e),!0),am(e)&&await this.#n()}finally{this.isWriting=!1}}async#n(){let e=++this.#e;try{let t=await this.client.getEntry(this.key);if(e!==this.#e)return!1;let n=!this.found;return t?t.version!==this.found?.entry.version&&(this.found={entry:t,content:new tg(t.value)}):this.found=null,t?this.hadTtl=t.expiresAtMs!==void 0:this.ttlForm=void 0,this.readError=void 0,this.show(n?`json`:this.format,this.part),!0}catch(t){return e===this.#e&&(this.readError=sm(t),this.on.update()),!1}}#r(e,t=!1){this.notice=e?{text:e,isHarm:t}:void 0,this.on.update()}},ug=(e,t)=>$({...e,prefix:t,key:void 0});function dg({key:e,folder:t,expiresAtMs:n},r,i,a){let o=t?ug(r,e):$({...r,key:e}),s=!t&&r.key!==void 0&&fm(e,r.key),c=n===void 0||!a?void 0:n-a.now,l=c===void 0?``:c>0?`${ni(c)} left`:`may have expired`;return w`<li>
    <a
      href=${o}
      class=${t?`folder`:`key`}
      aria-current=${s}
      @click=${s?a?.reload:void 0}
    >
      ${eh(e.length>i?e.subarray(i):e)}
      <span class="small muted">${t?`folder ›`:l}</span>
    </a>
  </li>`}var fg=500,pg=1e3,mg=15e3,hg=3e3,gg=class{session;#e;#t;#n=0;#r;#i;#a;#o;#s=new Map;#c;#l=!1;#u=!1;#d;#f;#p;#m={listing:!1,key:!1};#h=!1;constructor(e){this.session=e,this.#e=new im(e.token,mg,e=>this.#g(e)),this.#t=new im(e.token,hg,e=>this.#g(e)),this.#r=e.identity.prefixes.map(mm),this.#i=ch(this.#r)}open(){let{prefix:e,delimiter:t,key:n}=this.#i=ch(this.#r),r=this.#a;r&&fm(r.prefix,e)&&r.delimiter===t||(this.#a=lh(e,this.#r)&&new hh(this.#e,e,t,this.session.update),this.#a?.load()),this.#d&&fm(this.#d.prefix,e)||this.#v(this.#u),n&&this.#o&&fm(n,this.#o.key)||this.#_(n),this.#p??=setInterval(()=>this.#b(),pg)}close(){clearInterval(this.#p),this.#p=void 0,this.#a=void 0,this.#_(void 0)}stopWatching(){this.#v(!1)}address(){return $(this.#i)}drafts(){let e=[this.#o,...this.#s.values()].flatMap(e=>e?.edit?w`<a href=${$({...this.#i,key:e.key})}>${eh(e.key)}</a>`:[]);return this.#c?.hasText()?[...e,w`a new key`]:e}#g({status:e,headers:t}){let n=Date.parse(t.get(`date`)??``)-Date.now();this.#n=Math.abs(n)>2e3?n:0,e===401&&this.session.lock(ur)}#_(e){if(this.#o?.edit&&this.#s.set(pm(this.#o.key),this.#o),this.#o=void 0,!e)return;let t={update:this.session.update,written:()=>void this.#a?.load()};this.#o=this.#s.get(pm(e))??new lg(this.#e,e,t),this.#s.delete(pm(e)),this.#l=!1,this.#o.refresh().then(()=>document.querySelector(`#value`)?.scrollIntoView({block:`nearest`}))}#v(e){this.#u=e,this.#d?.close(),this.#f?.(),this.#d=e&&this.#a?this.#y(this.#a.prefix):void 0,this.session.update()}#y(e){let t=new ph(this.#t,e,e=>{t.error&&this.#f?.(),this.#x(e)});return this.#f=function(e){if(function(){let[e]=performance.getEntriesByType(`navigation`);return e?.nextHopProtocol===`h2`||e?.nextHopProtocol===`h3`}())return;let t=Math.random(),n=new BroadcastChannel(`norikv-watches`),r=new Set;n.onmessage=({data:t})=>{t.isWatching?r.add(t.id):r.delete(t.id),r.size>=3&&e()};let i=e=>n.postMessage({id:t,isWatching:e}),a=new AbortController,{signal:o}=a;return addEventListener(`pagehide`,()=>i(!1),{signal:o}),addEventListener(`pageshow`,()=>i(!0),{signal:o}),o.addEventListener(`abort`,()=>{i(!1),n.close()}),i(!0),()=>a.abort()}(()=>t.stop(`Only 3 tabs can watch this node at a time, because browsers limit HTTP/1.1 connections. Select “Watch changes” to restart it in this tab.`)),t}#b(){if(document.hidden||this.#h)return;let e=Date.now()+this.#n+2*pg;this.#S({listing:this.#a?.isOutdatedBy(e)??!1,key:this.#o?.isOutdatedBy(e)??!1})}#x(e){let t=!e||this.#o!==void 0&&fm(e,this.#o.key);return this.#S({listing:!0,key:t})}async#S({listing:e,key:t}){if(this.#m.listing||=e,this.#m.key||=t,!this.#h){for(this.#h=!0;this.#m.listing||this.#m.key;){let e=this.#m;this.#m={listing:!1,key:!1},this.session.update(),await Promise.all([e.listing&&this.#a?.load(),e.key&&this.#o?.refresh()]),await new Promise(e=>setTimeout(e,fg))}this.#h=!1}}#C(e){let{update:t}=this.session,n=e=>{[this.#c,this.#l]=[void 0,!1],e&&(location.hash=$({...this.#i,key:e})),this.#a?.load(),t()},r=this.#i.prefix.slice(0,uh(this.#i,e).ends.at(-1));this.#c?.hasText()||(this.#c=new cg(this.#e,r,{update:t,done:n})),this.#l=!0,location.hash=$({...this.#i,key:void 0}),t()}render(){let[e,t,n]=[this.#i,this.#a,lh(this.#i.prefix,this.#r)],r=this.session.identity.scope!==`read`,i=Date.now()+this.#n,a=this.#u&&!this.#d?.error,o=this.#l?this.#c?.render():void 0;return w`<div class="view keys">
      <main>
        <div class="top">
          ${this.#w(r)}
          ${n&&w`<div class="do">
              <button aria-pressed=${a} @click=${()=>this.#v(!a)}>
                Watch changes
              </button>
              ${r?w`<button class="main" @click=${()=>this.#C(n)}>New key</button>`:``}
            </div>`}
        </div>
        ${n&&t?function(e,t,n,r){let{ends:i,rest:a}=uh(e,t),o=e.prefix.slice(0,i.at(-1));return w`<section class="card" id="tree">
    <div class="crumbs">
      <a href=${ug(e,Z(``))}>${t.length?`Prefixes`:`All keys`}</a>
      ${i.map((t,n)=>t===0?``:w`<a href=${ug(e,e.prefix.slice(0,t))}
          >${eh(e.prefix.subarray(i[n-1]??0,t))}</a
        >`)}
    </div>
    <form class="row" @submit=${t=>{t.preventDefault();let n=t.target.querySelector(`input`)?.value??``,i=tc([o,Z(n)]);fm(i,e.prefix)?r.reload():location.hash=ug(e,i)}}>
      ${hm(pm(e.prefix),w`<input
          aria-label="Filter by prefix"
          placeholder="Prefix…"
          spellcheck="false"
          .value=${a}
        />`)}
      <button>List</button>
      <select aria-label="Delimiter" @change=${t=>location.hash=$({...e,delimiter:t.target.value})}>
        ${oh.map(t=>w`<option value=${t} .selected=${t===e.delimiter}>
              ${t?`Split on ${t}`:`Flat list`}
            </option>`)}
      </select>
    </form>
    ${hm(`${pm(e.prefix)} ${n.starts.length}`,w`<ul class="rows">
        ${n.rows?.map(t=>dg(t,e,o.length,r))}
      </ul>`)}
    ${function(e){let{rows:t,error:n,starts:r,next:i}=e,a=r.length===0,o=t?.length?(e=>a?`Rows 1 to ${A(e)}`:`Page ${A(r.length+1)}: ${j(e,`row`)}`)(t.length):`No ${a?``:`more `}keys with this prefix.`;return w`<div class="split">
    ${n?w`<p class="harm" role="alert">${n.text}</p>`:w`<p id="range">${t?o:`Loading…`}</p>`}
    <div class="pager">
      <button
        class="icon"
        aria-label="Previous page"
        ?disabled=${a}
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
  </div>`}(n)}
    ${n.starts.length>0||n.next?w`<p id="snapshot" class="small muted">Each page is a new snapshot. Keys may change between pages.</p>`:``}
  </section>`}(e,n,t,{now:i,reload:()=>void this.#x(void 0)}):((e,t)=>w`<section class="card" id="tree">
    <h2>Prefixes this token can access</h2>
    <ul class="rows">
      ${t.map(t=>dg({key:t,folder:!0},e,0))}
    </ul>
  </section>`)(e,this.#r)}
        <aside aria-label="Selected key">
          ${o??(this.#o?function(e,t,n){let{found:r,edit:i,notice:a,readError:o}=e,s=!i||i.conflict!==void 0;return hm(e,w`<section class="card" id="value">
      <h2>${eh(e.key)}</h2>
      <p role="status" class=${a?a.isHarm?`harm`:`good`:``}>
        ${a?.text??(e.isWriting?`Writing…`:``)}
      </p>
      ${o&&w`<p class="harm" role="alert">Could not read the key. ${o.text}</p>`}
      ${i&&ah(e,i)} ${i?.conflict?w`<h3>Current value</h3>`:``}
      ${r===void 0&&!o?w`<p>Loading…</p>`:``}
      ${r===null&&s?w`<p id="absent">${e.hadTtl?`The key has expired or was deleted.`:`Key not found.`}</p>`:``}
      ${r&&s?[ih(r.entry,n),function(e,t){let{format:n,part:r}=e,i=t.parts(n);return w`<div class="row">
      ${t.formats.map(t=>w`<button aria-pressed=${t===n} @click=${()=>e.show(t,0)}>
            ${rh[t]}
          </button>`)}
      ${t.formats.length===1?w`<span class="small muted">The value is not valid UTF-8.</span>`:``}
      ${i>1?w`<label class="pager"
              >Part
              <input type="number" min="1" max=${i} .value=${`${r+1}`} @change=${t=>e.show(n,Math.floor(t.target.valueAsNumber||1)-1)} />
              of ${A(i)}</label
            >`:``}
    </div>
    <pre class=${n} role="group" aria-label="Value" tabindex="0">${e.shown}</pre>`}(e,r.content)]:``}
      ${t&&r&&!i?function(e,t){if(e.ttlForm)return function(e,t,n){let{isWriting:r}=e;return w`<form aria-label="Change TTL" @submit=${r=>{r.preventDefault(),e.changeTtl(t,1e3*Number(n.seconds))}}>
    <div class="row">
      <label
        >Expires after
        <input
          type="number"
          min="1"
          max=${th}
          required
          .value=${n.seconds}
          @input=${e=>n.seconds=e.target.value}
          ${lr(oi)}
        />
        seconds</label
      >
      <label
        ><input
          type="checkbox"
          @change=${e=>n.isUnconditional=e.target.checked}
        />
        Even if the key has changed</label
      >
    </div>
    ${t.expiresAtMs===void 0?``:w`<p id="lock-warning" class="row">${nh}</p>`}
    <div class="row">
      <button class="main" ?disabled=${r}>Set TTL</button>
      <button
        type="button"
        ?disabled=${r||t.expiresAtMs===void 0}
        @click=${()=>void e.changeTtl(t,void 0)}
      >
        Remove TTL
      </button>
      <button type="button" ?disabled=${r} @click=${()=>e.cancel()}>Cancel</button>
    </div>
  </form>`}(e,t,e.ttlForm);let{doomed:n,isWriting:r}=e;return n?w`<div class="row" role="alertdialog" aria-labelledby="question">
    <span id="question">Delete this key at version ${n.version}? This cannot be undone.</span>
    <button ?disabled=${r} @click=${()=>e.cancel()} ${lr(oi)}>Cancel</button>
    <button class="harm" ?disabled=${r} @click=${()=>void e.delete()}>
      Delete key
    </button>
  </div>`:w`<div class="row">
      <button @click=${()=>e.beginEdit()}>Edit</button>
      <button @click=${()=>e.beginTtlChange()}>Change TTL…</button>
      <button @click=${()=>e.askToDelete()}>Delete…</button>
    </div>`}(e,r.entry):``}
      ${i?.conflict===`shown_whole`?((e,t)=>w`<div class="row">
    <button ?disabled=${e.isWriting} @click=${()=>void e.checkAndSave(t)}>
      ${t?`Replace version ${t.version} with my value`:`Recreate the key without a TTL`}
    </button>
  </div>`)(e,r?.entry??null):``}
      ${i?.conflict===`shown_in_parts`?w`<p id="elsewhere" class="row">Saving could overwrite changes in parts of the value that are not shown. Copy your text, discard your changes, and edit the key again.</p>`:``}
    </section>`)}(this.#o,r,i):w`<p class="card muted">Select a key to view its value.</p>`)}
          ${this.#d?.render(e)}
        </aside>
      </main>
    </div>`}#w(e){let{name:t,scope:n}=this.session.identity,r=this.#r.length,i=r?`keys under ${j(r,`prefix`,`prefixes`)}`:`all keys`;return O(`You can ${e?`read and write`:`read`} ${i}.`,t===null?`This cluster does not require a token.`:w`The token “<bdi>${t}</bdi>” has ${n} scope.`)}};
/**
* @license
* Copyright 2021 Google LLC
* SPDX-License-Identifier: BSD-3-Clause
*/
function*_g(e,t){let n=typeof t==`function`;if(e!==void 0){let r=-1;for(let i of e)r>-1&&(yield n?t(r):t),r++,yield i}}var e_=e=>oi(e);function t_({points:e,now_ms:t,interval_ms:n}){let r=e.at(-1);return r&&t-r.at_ms<=2*n?r:void 0}var n_=e=>A(e<10?+e.toFixed(1):Math.round(e));function r_(e){let[t,n]=e<1e6?[e/1e3,`ms`]:[e/1e6,`s`];return`${A(+t.toPrecision(2))} ${n}`}var i_=(e,t)=>e*100<t?`under 1%`:`${Math.floor(100*e/t)}%`,a_=e=>`${j(e,`namespace has`,`namespaces have`)} no leader`;function o_({errors:e}){return e.length===0?``:w`<section class="card list" id="codes">
    <h2>Errors <small>in the last minute</small></h2>
    <ul>
      ${e.map(({code:e,requests:t})=>w`<li>
            <span class="harm">${e}</span>
            <span class="small muted">${j(t,`request`)}</span>
          </li>`)}
    </ul>
  </section>`}function s_({busiest:e,group_requests:t}){let n=e[0]?.requests??1;return w`<section class="card" id="busiest">
    <h2>Busiest groups <small>in the last minute, excluding scans</small></h2>
    ${e.length===0?w`<p>No requests for individual keys.</p>`:``}
    <ul>
      ${e.map(({group:e,requests:r})=>w`<li>
            <a href="#group=${e}">Group ${e}</a>
            <svg height="6" aria-hidden="true">
              <rect class="solid" width="${100*r/n}%" height="6" rx="3" />
            </svg>
            <span class="small muted"
              >${j(r,`request`)} · ${i_(r,t)}</span
            >
          </li>`)}
    </ul>
  </section>`}function c_({events:e,now_ms:t}){return w`<section class="card list" id="events">
    <h2>Recent events <small>newest first</small></h2>
    <ul>
      ${e.map(({at_ms:e,nodes:n,text:r,is_fault:i})=>w`<li>
            <span class="small muted">${t-e<432e5?ai(e):`${ni(t-e)} ago`}</span>
            <span class=${i?`harm`:``}>${M(n.length>4?j(n.length,`node`):gr(`node`,n))} ${r}.</span>
          </li>`)}
    </ul>
  </section>`}var[l_,u_]=[900,100],d_=.8,f_=8,p_=[`Name`,`Requests`,`Errors`,`In`,`Out`,`p99`];function m_({namespaces:{unavailable:e}}){if(e.length===0)return``;let t=[...new Set(e.map(({group:e})=>e))].sort((e,t)=>e-t),n=t=>e.filter(e=>e.group===t).map(({name:e})=>e);return w`<section class="card list" id="unavailable">
    <h2 class="harm">${a_(e.length)}</h2>
    <ul>
      ${t.slice(0,f_).map(e=>w`<li><a href="#group=${e}">Group ${e}</a>: ${ri(n(e))}</li>`)}
      ${t1(t.slice(f_).flatMap(n).length)}
    </ul>
  </section>`}function h_({namespaces:{count:e,busiest:t}}){return e===0?``:w`<section class="card" id="busiest-namespaces">
    <h2>Busiest namespaces</h2>
    ${t.length===0?w`<p>No requests in the last minute.</p>`:w`<table>
            <caption class="small muted">
              Totals of the last minute
            </caption>
            <thead>
              <tr class="small muted">
                ${p_.map(e=>w`<th scope="col">${e}</th>`)}
              </tr>
            </thead>
            <tbody>
              ${t.map(e=>g_(e.name,e))}
            </tbody>
          </table>`}
  </section>`}var g_=(e,{requests:t,errors:n,received_bytes:r,sent_bytes:i,p99_us:a})=>w`<tr>
    <th scope="row">${e}</th>
    <td>${A(t)}</td>
    <td class=${n>0?`harm`:``}>${A(n)}</td>
    <td>${N(r)}</td>
    <td>${N(i)}</td>
    <td>${a===null?`–`:r_(a)}</td>
  </tr>`;function __({namespaces:{count:e,fullest:t,unavailable:n}}){if(t.length===0)return``;let r=e-n.length;return w`<section class="card list" id="namespaces">
    <h2>
      ${j(r,n.length>0?`available namespace`:`namespace`)}
      <small>closest to its quota first</small>
    </h2>
    <ul>
      ${t.map(e1)} ${t1(r-t.length)}
    </ul>
  </section>`}function e1(e){let{live_bytes:t,quota_bytes:n,requests_per_second:r}=e,i=[e.open?`Revision ${A(e.revision)}`:`Importing`,j(e.watchers,`watcher`),j(e.leases,`lease`),`led by node ${e.leader}`,`${N(e.stored_bytes)} stored with history`,r&&`limited to ${j(r,`request`)} per second`];return w`<li>
    <div class="split">
      <b>${e.name}</b>
      <span class="small ${t>=d_*n?`harm`:`muted`}"
        >${N(t)} of ${N(n)}</span
      >
    </div>
    <p class="small">${i.filter(Boolean).join(` · `)}</p>
  </li>`}var t1=e=>e>0?w`<li class="small"><code>norikv namespace list</code> shows ${A(e)} more.</li>`:``,n1=[`Node`,`Reads/s`,`Writes/s`,`Errors/s`,`p99`];function r1({node:e,point:t},n){if(n.missing.includes(e))return w`<td colspan="4" class="harm">did not report</td>`;if(!t||!t_(n))return w`<td colspan="4" class="muted">no recent data</td>`;let r=e=>n_(1e3*e/n.interval_ms);return w`<td>${r(t.reads)}</td>
    <td>${r(t.writes)}</td>
    <td class=${t.errors>0?`harm`:``}>${r(t.errors)}</td>
    <td>${t.p99_us===null?`–`:r_(t.p99_us)}</td>`}var i1=2500,a1=class{session;#e;#t;#n;#r;#i;constructor(e){this.session=e}open(){let e={path:`ui/traffic`,token:this.session.token,pauseMs:i1};this.#e??=fr(e,e=>this.#a(e))}close(){this.#e?.(),this.#e=this.#r=this.#t=this.#i=void 0}#a(e){e?.kind===`locked`?this.session.lock(e.message):e?.kind===`data`?(this.#n=function(e,t){let{now_ms:n,history_ms:r}=e,i=new Map(e.points.map(e=>[e.at_ms,e]));for(let e of t?.points??[])e.at_ms>=n-r&&e.at_ms<n&&e.nodes>(i.get(e.at_ms)?.nodes??0)&&i.set(e.at_ms,e);return{...e,points:[...i.values()].sort((e,t)=>e.at_ms-t.at_ms)}}(e.data,this.#n),this.#r=performance.now(),this.#t=void 0):this.#t=e??this.#t,this.session.update()}status(){if(this.#n&&this.#r!==void 0)return si(this.#n.node,this.#r,3*i1)}render(){let[e,t]=[this.#n,this.#t];if(!e||this.#r===void 0)return li(t);let n={at:this.#i,move:e=>{this.#i=e,this.session.update()}},r=e.points.some(({nodes:t})=>t<e.members);return w`<div class="view traffic ${t?`stale`:``}">
      <main>
        ${t?ci(t,e.node):function(e){let{missing:t,interval_ms:n}=e,r=n/1e3,{unavailable:i}=e.namespaces,a=w`${t.length>0?w`${ii(gr(`node`,t))} did not report, so
        ${t.length===1?`its`:`their`} requests are not included.`:``}
  ${i.length>0?w`${ii(a_(i.length))}.`:``}`,o=t_(e);if(!o)return O(`Counting requests…`,w`Traffic is sampled every ${r} s. ${a}`);let s=o.reads+o.writes;if(s===0)return O(`No requests in the last ${r} s.`,a);let c=n_(s/r),l=`${c} ${c===`1`?`request`:`requests`} per second`;return O(o.errors>0?w`${M(l)}. ${ii(`${i_(o.errors,s)} failed`)}.`:`${l}, with no errors.`,w`${o.p99_us===null?``:`99% of requests completed within ${r_(o.p99_us)}.`}
    ${a}`)}(e)}
        <div class="stage" role="group" aria-label="Charts" tabindex="0">
          ${o1(e).map(t=>function(e,t,n){let{points:r,now_ms:i,history_ms:a,interval_ms:o,members:s}=e,{id:c,title:l,value:u,format:d,part:f}=t,p=Math.ceil((i-(r[0]?.at_ms??i)+o)/6e4),m=Math.min(a,p*6e4),h=Math.max(0,...r.map(e=>u(e)??0)),g=e=>Math.max(0,l_*(1-(i-e)/m)).toFixed(1),ee=e=>(u_*(1-e/(h||1))).toFixed(1),_=e=>r.map((t,n)=>{let[i,a,s]=[u(t),r[n-1],t.at_ms-o];return i===null||!e(t)?``:`${a?.at_ms===s&&u(a)!==null&&e(a)?`V`:`M${g(s)} `}${ee(i)}H${g(t.at_ms)}`}),v=r.map(e=>{let t=f?.value(e);return t?`M${g(e.at_ms-o)} ${u_}V${ee(t)}H${g(e.at_ms)}V${u_}`:``}),y=e=>t.isWhole??e.nodes>=s,{at:b}=n,x=b===void 0?t_(e):r.find(({at_ms:e})=>e-o<b&&b<=e),[S,te]=[x&&u(x),x&&f?.value(x)],ne=({clientX:e,currentTarget:t})=>{let{left:r,width:a}=t.getBoundingClientRect();n.move(i-m*(1-(e-r)/a))},re=e=>t.isHarm&&e?`harm`:``;return w`<section class="card chart" id=${c}>
    <h2>${l}</h2>
    <p class="split">
      <span
        ><strong class=${re(S)}>${S==null?`–`:d(S)}</strong>
        ${te==null?``:`total, ${d(te)} ${f?.name??``}`}</span
      >
      <span class="small">${h>0?`peak ${d(h)}`:``}</span>
    </p>
    <svg
      viewBox="0 0 ${l_} ${u_}"
      preserveAspectRatio="none"
      aria-hidden="true"
      class=${re(h)}
      @pointermove=${ne}
      @pointerleave=${()=>n.move(void 0)}
    >
      <path class="grid" d="M0 0H${l_}M0 ${u_}H${l_}" />
      <path class="area" d=${v.join(``)} />
      <path class="line" d=${_(y).join(``)} />
      <path class="line partial" d=${_(e=>!y(e)).join(``)} />
      ${b===void 0?``:T`<path class="pointer" d="M${g(b)} 0V${u_}" />`}
    </svg>
    <p class="split small">
      <span>${m/6e4} min ago</span>
      <span>${b===void 0?``:ai(b)}</span>
      <span>${ai(i)}</span>
    </p>
  </section>`}(e,t,n))}
          <p class="small muted" id="partial">
            ${r?`Dotted lines show data from fewer than ${j(e.members,`node`)}. A node's history is reset when it restarts.`:``}
          </p>
        </div>
        <aside aria-label="Nodes, errors, groups, namespaces and events" tabindex="0">
          ${m_(e)} ${(e=>w`<section class="card" id="by-node">
    <h2>
      Traffic by node <small>client requests in the last ${e.interval_ms/1e3} s</small>
    </h2>
    <table>
      <thead>
        <tr class="small muted">
          ${n1.map(e=>w`<th scope="col">${e}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${e.by_node.map(t=>w`<tr>
              <th scope="row">${t.node}</th>
              ${r1(t,e)}
            </tr>`)}
      </tbody>
    </table>
  </section>`)(e)} ${o_(e)}
          ${h_(e)} ${s_(e)} ${__(e)}
          ${c_(e)}
        </aside>
      </main>
    </div>`}};function o1({interval_ms:e}){let t=t=>n_(1e3*t/e);return[{id:`requests`,title:`Requests per second`,value:({reads:e,writes:t})=>e+t,format:t,part:{name:`writes (shaded)`,value:({writes:e})=>e}},{id:`errors`,title:`Errors per second`,value:({errors:e})=>e,format:t,isHarm:!0},{id:`latency`,title:`Latency (p99)`,value:({p99_us:e})=>e,format:r_},{id:`queueing`,title:`Queueing delay`,value:({queue_delay_ms:e})=>1e3*e,format:r_},{id:`count`,title:`Keys (estimated)`,value:({keys:e})=>e,format:A,isWhole:!0},{id:`bytes`,title:`Disk usage (all nodes)`,value:e=>e.bytes,format:N}]}var s1={health:`Health`,traffic:`Traffic`,keys:`Keys`},c1=1e3,l1=15e3,u1=class extends tn{#e;#t;#n={};#r;#i;#a;#o;createRenderRoot(){return this}firstUpdated(){addEventListener(`hashchange`,()=>this.#p()),addEventListener(`beforeunload`,e=>{this.#u().length>0&&e.preventDefault()}),setInterval(()=>this.requestUpdate(),c1),this.#s(``)}#s(e){this.#e=void 0;let t=fr({path:`meta/token`,token:e,pauseMs:c1},n=>{n?.kind===`data`?(t(),this.#c(e,n.data)):n?.kind===`locked`||n?.kind===`refused`&&e?(t(),this.#f(e&&n.message)):(this.#e=n,this.requestUpdate())});this.requestUpdate()}#c(e,t){let n={token:e,identity:t,update:()=>this.requestUpdate(),lock:e=>{this.#t===n&&this.#d({kind:`rejected`,message:e})}},r=t.scope===`admin`||t.scope===`monitor`;this.#t=n,this.#n={...r&&{health:new _o(n),traffic:new a1(n)},...t.scope!==`monitor`&&{keys:new gg(n)}},!r&&location.hash===``&&location.replace(`#keys`),this.#p(),this.#l(e)}#l(e){let t={path:`meta/cluster`,token:e,pauseMs:l1};this.#o=fr(t,e=>{e?.kind===`data`&&(this.#a=e.data.cluster),this.requestUpdate()})}#u(){return this.#n.keys?.drafts()??[]}#d(e){this.#u().length===0?this.#f(e.kind===`rejected`&&this.#t?.token?e.message:``):(this.#i?.kind!==`rejected`&&(this.#i=e),e.kind===`rejected`&&d1()!==`keys`&&location.replace(this.#m(`keys`)),this.requestUpdate())}#f(e){this.#e={kind:`locked`,message:e},this.#o?.(),this.#n.keys?.stopWatching(),this.#t=this.#a=this.#i=void 0,this.#n={},this.#p()}#p(){let e=this.#n[d1()];e!==this.#r&&this.#r?.close(),this.#r=e,e?.open(),this.requestUpdate()}#m(e){return(e===`keys`?this.#n.keys?.address():void 0)??`#${e}`}willUpdate(){!this.#i||this.#u().length>0||(this.#i.kind===`rejected`?this.#d(this.#i):this.#i=void 0)}updated(){let e=this.#a?`${s1[d1()]} · ${this.#a} · NoriKV`:`NoriKV`;document.title!==e&&(document.title=e)}render(){return w`<header>
        ${on}
        ${this.#t?.identity&&w`<nav aria-label="Views">${Object.entries(s1).map(([e,t])=>w`<a href=${this.#m(e)} aria-current=${e===d1()?`page`:`false`}
        >${t}</a
      >`)}</nav>`}
        <div class="state muted">
          ${this.#a&&w`<span id="cluster">Cluster <b>${this.#a}</b></span>`}
          <span>${this.#r?.status?.()}</span>
        </div>
        ${this.#t?.token&&w`<button @click=${()=>this.#d({kind:`requested`})}>Sign out</button>`}
      </header>
      ${this.#i&&this.#h(this.#i)} ${this.#g()}`}#h(e){return function(e,t,n){let r=_g(t,`, `);return w`<div id="sign-out" role="alertdialog" aria-labelledby="sign-out-question">
    <p id="sign-out-question">
      ${e.kind===`requested`?w`Sign out and discard your unsaved changes to ${r}?`:w`${P(e.message)} Copy your unsaved changes to ${r} before you sign out.`}
    </p>
    ${e.kind===`requested`?w`<button @click=${n.stay} ${lr(e_)}>Stay signed in</button>`:``}
    <button class="harm" @click=${n.leave}>Discard and sign out</button>
  </div>`}(e,this.#u(),{stay:()=>{this.#i=void 0,this.requestUpdate()},leave:()=>this.#f(``)})}#g(){return this.#t?this.#r?.render()??f1(this.#t.identity):this.#e?.kind===`locked`?function(e,t){return w`<main class="alone">
    ${O(`This cluster requires a token.`,P("your token determines what you can see and change. For full access, use the `token` file created by `norikv init`. The token is kept in memory until you close or reload this tab"))}
    <form class="row" @submit=${e=>{e.preventDefault();let n=e.target;t(n.querySelector(`input`)?.value.trim()??``),n.reset()}}>
      <input
        type="password"
        aria-label="Token"
        placeholder="norikv_…"
        autocomplete="off"
        required
        autofocus
      />
      <button class="main">Sign in</button>
    </form>
    <p class="harm" role="alert">${e&&P(e)}</p>
  </main>`}(this.#e.message,e=>this.#s(e)):li(this.#e)}};function d1(){let[e]=location.hash.slice(1).split(`?`);return e===`traffic`||e===`keys`?e:`health`}function f1({name:e,scope:t}){let[n,r]=d1()===`keys`?[`keys`,`read`]:[`cluster ${d1()}`,`monitor`];return w`<main class="alone">
    ${O(`This token cannot view ${n}.`,w`The token “<bdi>${e}</bdi>” has ${t} scope.
      ${P(`to create a token for this view, run \`norikv token create NAME --scope ${r}\``)}`)}
  </main>`}customElements.define(`nori-live`,u1);