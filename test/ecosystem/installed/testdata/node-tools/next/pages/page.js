import { describeRefusal } from "../locks.mjs";

export async function getServerSideProps() {
  return { props: { refusal: await describeRefusal() } };
}

export default function Page({ refusal }) {
  return refusal;
}
